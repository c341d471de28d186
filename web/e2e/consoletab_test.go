package e2e

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// console is a tab with the admin console of a production cluster.
type console struct {
	*tab
	cluster *productionNode
	// backend is the URL of the test's own webhooks and models.
	backend string
}

// step runs a subtest in the same tab. The steps build on each other, so one that stops early ends the test.
func (c console) step(name string, run func(console)) {
	stopped := false
	c.t.Run(name, func(t *testing.T) {
		stopped = true
		run(console{&tab{t, c.name, c.ctx}, c.cluster, c.backend})
		stopped = false
	})
	if stopped {
		c.t.FailNow()
	}
}

// link returns a new sign-in link.
func (c console) link(flags ...string) string {
	c.t.Helper()
	return strings.TrimSpace(string(c.cli(append([]string{"console"}, flags...)...)))
}

func (c console) cli(args ...string) []byte {
	c.t.Helper()
	return c.cluster.run(c.t, append(args, "--data", c.cluster.data)...)
}

// callScript calls the API with the tab's session, inside an app if one is given.
const callScript = `((app, method, request) => fetch('api/starling.api.v1.' + method, {
	method: 'POST', body: JSON.stringify(request), headers: {'Starling-Console': '1', 'Starling-App': app},
}).then((response) => response.json()))`

// try returns the response of an API call, or its error with "code" and "message".
func (c console) try(app, method string, request object) object {
	c.t.Helper()
	args, _ := json.Marshal([]any{app, method, request})
	return evaluate[object](c.tab, callScript+"(..."+string(args)+")")
}

func (c console) call(app, method string, request object) object {
	c.t.Helper()
	response := c.try(app, method, request)
	if response["code"] != nil {
		c.t.Fatalf("%s %v: %v", method, request, response)
	}
	return response
}

// await repeats an API call until a JavaScript condition on its response r holds.
func (c console) await(app, method string, request object, condition string) {
	c.t.Helper()
	args, _ := json.Marshal([]any{app, method, request})
	c.do("waits for "+method+" with "+condition, chromedp.Evaluate[chromedp.Void](`(async () => {
		for (;;) {
			const r = await `+callScript+`(...`+string(args)+`)
			if (`+condition+`) return
			await new Promise((again) => setTimeout(again, 200))
		}
	})()`, chromedp.EvalAwaitPromise))
}

// visit opens a page and waits until it has loaded and shows the texts.
func (c console) visit(path string, texts ...string) {
	c.t.Helper()
	c.do("visits "+path, chromedp.Evaluate[chromedp.Void](`new Promise((shown) => {
		if (location.hash === `+quote("#/"+path)+`) return shown()
		addEventListener('hashchange', () => setTimeout(shown), {once: true})
		location.hash = `+quote("#/"+path)+`
	})`, chromedp.EvalAwaitPromise))
	for _, text := range texts {
		c.sees(text)
	}
	c.until("has loaded "+path, `() => !document.querySelector('.loading')`)
}

// push clicks a button of the open dialog, or else of the page.
func (c console) push(label string) {
	c.t.Helper()
	c.until("pushes "+label, `(label) => {
		const scope = document.querySelector('dialog[open]') ?? document
		const button = [...scope.querySelectorAll('button')].find((b) => (b.ariaLabel ?? b.textContent) === label)
		button?.click()
		return !!button
	}`, label)
}

// field returns a selector for the control with a label.
func (c console) field(label string) string {
	c.t.Helper()
	const find = `(label) => [...(document.querySelector('dialog[open]') ?? document).querySelectorAll('label')].find((l) => l.textContent === label)?.control.id`
	c.until("finds the field "+label, find, label)
	return "#" + evaluate[string](c.tab, "("+find+")("+quote(label)+")")
}

// fill sets fields, given as pairs of label and value.
func (c console) fill(pairs ...string) {
	c.t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		c.do("fills "+pairs[i], js(`document.querySelector(`+quote(c.field(pairs[i]))+`).value = `+quote(pairs[i+1])))
	}
}

// submit pushes a dialog's button and waits until the dialog has closed.
func (c console) submit(label string) {
	c.t.Helper()
	c.push(label)
	c.until("sees the dialog close", `() => !document.querySelector('dialog')`)
}

func (c console) misses(text string) {
	c.t.Helper()
	c.until("waits until "+text+" is gone", `(text) => !document.body.innerText.includes(text)`, text)
}

// secret returns the last value that a dialog offers to copy.
func (c console) secret() string {
	c.t.Helper()
	c.sees("It is shown only once")
	return evaluate[string](c.tab, `[...document.querySelectorAll('dialog .copyable code')].pop().textContent`)
}

// watch prepares a newly loaded document for inspect.
func (c console) watch() {
	c.t.Helper()
	c.loadAxe()
	c.do("records errors", js(`window.problems = []
		addEventListener('error', (e) => problems.push(e.message))
		addEventListener('unhandledrejection', (e) => problems.push(String(e.reason)))
		addEventListener('securitypolicyviolation', (e) => problems.push('violates ' + e.violatedDirective))`))
}

// inspect checks the page as it is, on a phone and in both themes on a desktop: it is accessible, fits
// the window, shows no error, and has made no element from the test's markup.
func (c console) inspect(name string) {
	c.t.Helper()
	for _, view := range []struct {
		width int64
		theme string
	}{{390, "light"}, {1280, "dark"}, {1280, "light"}} {
		c.audit("console-"+name, view.width, view.theme)
		problems := evaluate[[]string](c.tab, `[
			...problems.splice(0),
			...[...document.querySelectorAll('[role=alert], u, img:not(.files img)')].map((e) => e.outerHTML),
			...(document.body.innerText.match(/undefined|NaN|\[object|Invalid Date/g) ?? []),
			...(document.documentElement.scrollWidth > innerWidth ? ['the page is wider than the window'] : []),
		]`)
		if len(problems) > 0 {
			c.t.Errorf("%s, %d pixels wide: %q", name, view.width, problems)
		}
	}
}
