package relay

// An appBudget divides a node-wide resource among apps. While more than half is in use, the apps
// that hold some are limited to equal shares of three quarters of it. The last quarter is reserved
// for apps that arrive later.
type appBudget struct {
	max, held int
	by        map[string]int // by app; without zeros
}

func newAppBudget(max int) appBudget { return appBudget{max: max, by: map[string]int{}} }

// full reports whether the whole budget is in use.
func (a *appBudget) full() bool { return a.held >= a.max }

// over reports whether the app has used up its share.
func (a *appBudget) over(app string) bool { return a.by[app] >= a.share(app) }

// share is how much an app may hold now.
func (a *appBudget) share(app string) int {
	if a.held <= a.max/2 {
		return a.max
	}
	n := len(a.by)
	if a.by[app] == 0 {
		n++
	}
	return max(1, (a.max-a.max/4)/n)
}

// left returns how much more the app may take. It is negative if the app's share has shrunk.
func (a *appBudget) left(app string) int { return min(a.max-a.held, a.share(app)-a.by[app]) }

func (a *appBudget) take(app string)    { a.add(app, 1) }
func (a *appBudget) release(app string) { a.add(app, -1) }

// add changes the app's usage by n.
func (a *appBudget) add(app string, n int) {
	a.held += n
	if a.by[app] += n; a.by[app] == 0 {
		delete(a.by, app)
	}
}
