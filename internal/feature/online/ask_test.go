package online

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/hook"
)

func TestAsksForManyUsersAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var work sync.WaitGroup
		var requests atomic.Int32
		p := asker{connected: func(_ scope, users []string) []string {
			if requests.Add(1); len(users) > hook.UsersAsked {
				t.Errorf("%d users in one request", len(users))
			}
			time.Sleep(time.Second)
			return slices.DeleteFunc(users, func(user string) bool { return !strings.HasSuffix(user, "7") })
		}}
		p.queues.Go, p.queues.Run = work.Go, p.answerAll
		start := time.Now()
		for i := range 1000 {
			work.Go(func() {
				if online, err := p.online(t.Context(), scope{app: "demo"}, fmt.Sprint(i)); err != nil || online != (i%10 == 7) {
					t.Errorf("user %d: online = %v, %v", i, online, err)
				}
			})
		}
		work.Wait()
		if took := time.Since(start); took > 2*time.Second || requests.Load() > 5 {
			t.Errorf("%d requests in %v", requests.Load(), took)
		}
	})
}
