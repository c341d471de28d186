package operations_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// growsWithRooms lists what may read more of the store beside more rooms and users, with the reason.
// Nothing may do so beside more messages.
var growsWithRooms = map[string]string{
	"ListRooms":      "a backend lists all rooms",
	"ListUsers":      "it lists all users",
	"a restart":      "the node compares the state of each room with its index",
	"SearchMessages": "a backend searches all rooms",
}

// changesCluster lists the methods that are not measured, because their work is a whole app, group or node.
var changesCluster = strings.Fields(`DeleteApp ReencryptRooms AddGroups CancelDecommission CancelReplacement AddSite RecoverSite RemoveSite
	CreateJoinToken DecommissionNode DeleteJoinToken DrainNode MoveLeader MoveRoom PurgeGroup RecoverGroup ReplaceReplica RevokeNode
	RotateClusterSecret RotateGossipKeys SetReconciliation SettlePlacement`)

// otherRequests are for the methods that StateWorld does not call. Most name something that does not exist.
var otherRequests = map[string]string{
	"CancelScheduledMessage": `{"user":"mira","seq":999}`, "CancelStream": `{"room":"team","seq":2}`,
	"DeleteUnusedFile": `{"app":"demo","room":"team","fileId":"` + strings.Repeat("a", 64) + `"}`,
	"DeleteBot":        `{"name":"none"}`, "DeleteFunction": `{"name":"none"}`, "DeleteFunctionSecret": `{"name":"notes","secret":"NONE"}`,
	"DeleteHook": `{"name":"none"}`, "DeleteIssuer": `{"app":"demo","issuer":"https://none.test"}`, "DeleteKnowledgeBase": `{"knowledgeBase":"none"}`,
	"DeleteRule": `{"app":"demo","pattern":"none/*"}`, "EndSignIn": `{"user":"mira","id":"AAAAAAAAAAAAAAAA"}`,
	"RemoveDocuments": `{"knowledgeBase":"faq","sources":["none"]}`, "UnblockUser": `{"user":"mira","other":"nobody"}`,
	"UnfollowThread": `{"user":"ben","room":"team","thread":2}`, "UnregisterPushDevice": `{"user":"odo","device":"none"}`,
	"CreateAppToken": `{"app":"demo"}`, "ReplayFunctionFailures": `{"name":"notes"}`, "ReplayHook": `{"name":"events","room":"shed","fromSeq":1}`,
	"TestBot": `{"name":"clerk"}`, "TestHook": `{"name":"events"}`, "TestPush": `{"user":"odo"}`,
	"UploadFunction": `{"size":2,"data":"YQ=="}`,
}

// crowdedWorld has every kind of state, beside private rooms that have nothing to do with it.
type crowdedWorld struct {
	*simcluster.StateWorld
	requests map[string][]string // by method
	rooms    int
	leavers  int
}

func (w *crowdedWorld) addRooms(n int) {
	for ; n > 0; n-- {
		w.rooms++
		w.Call("CreateRoom", `{"room":"other%d","access":"ACCESS_GROUP","actAs":"owner%[1]d","members":["guest%[1]d"],"time":"1999-01-01T00:00:00Z"}`, w.rooms)
		w.Call("UpdateProfile", `{"user":"owner%d","name":"Owner %[1]d"}`, w.rooms)
		time.Sleep(100 * time.Millisecond)
	}
}

func (w *crowdedWorld) addMessages(rooms, each int) {
	for r := 1; r <= rooms; r++ {
		for range each {
			w.Call("SendMessage", `{"room":"other%d","actAs":"owner%[1]d","content":"lunch is at noon"}`, r)
			time.Sleep(5 * time.Millisecond)
		}
	}
}

// keysRead returns how many keys the node reads during fn.
func (w *crowdedWorld) keysRead(fn func()) uint64 {
	host := w.First().Parts.Replicas.Host()
	before := host.KeysRead()
	fn()
	return host.KeysRead() - before
}

// leastRead repeats an action, because a background loop may run during one of its runs.
func (w *crowdedWorld) leastRead(action func()) uint64 {
	return min(w.keysRead(action), w.keysRead(action), w.keysRead(action))
}

func (w *crowdedWorld) measure() map[string]uint64 {
	time.Sleep(time.Minute) // for the index
	read := map[string]uint64{}
	for _, method := range slices.Sorted(maps.Keys(w.requests)) {
		for _, request := range w.requests[method] {
			read[method] += w.leastRead(func() { w.Try(method, request) })
		}
	}
	w.Reader = "odo"
	read["a user's ListRooms"] = w.leastRead(func() { w.Try("ListRooms", `{}`) })
	read["a user's SearchMessages"] = w.leastRead(func() { w.Call("SearchMessages", `{"query":"lunch"}`) })
	w.Reader = ""
	read["erasing a user with one message"] = w.leastRead(func() {
		w.leavers++
		w.Call("AddMember", `{"room":"other1","user":"leaver%d"}`, w.leavers)
		w.Call("SendMessage", `{"room":"other1","actAs":"leaver%d","content":"bye"}`, w.leavers)
		for w.Call("EraseUser", `{"user":"leaver%d"}`, w.leavers)["done"] != "true" {
			time.Sleep(time.Second)
		}
	})
	return read
}

// measureAll adds the background loops. The slowest that is measured runs every ten minutes.
func (w *crowdedWorld) measureAll() map[string]uint64 {
	read := w.measure()
	// The hourly purge can fall into one period, and the half-hourly scan for functions into two.
	read["being idle"] = min(w.keysRead(idle), w.keysRead(idle), w.keysRead(idle), w.keysRead(idle))
	w.Stop("fra-1")
	w.Start("fra-1")
	idle()
	read["a restart"] = w.First().Parts.Replicas.Host().KeysRead()
	return read
}

func idle() { time.Sleep(11 * time.Minute) }

// collectRequests finds requests for all methods. It repeats one of each kind of write.
func (w *crowdedWorld) collectRequests() {
	w.requests = map[string][]string{}
	for method, call := range simcluster.APICalls {
		requests := call.Reads(w.StateWorld)
		if made := w.Requests[method]; requests == nil && made != nil {
			requests = made[len(made)-1:]
		} else if other, ok := otherRequests[method]; ok {
			if response, _ := w.Try(method, other); strings.Contains(response, "invalid_argument") {
				w.T.Errorf("%s %s: %s", method, other, response)
			}
			requests = []string{other}
		}
		if w.requests[method] = requests; requests == nil && !slices.Contains(changesCluster, method) {
			w.T.Errorf("add a request for %s to otherRequests", method)
		}
	}
}

// The work of every method, and of the background loops, is the same beside ten times as much unrelated data.
func TestWorkDoesNotGrowWithUnrelatedData(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &crowdedWorld{StateWorld: simcluster.PrepareStateWorld(t, "fra")}
		defer w.Close()
		// That loop adds up the sizes of all rooms, with 1% of a core. It would hide the others.
		prepare := w.Before
		w.Before = func(s *simcluster.NodeSetup) { prepare(s); s.StoragePause = 24 * time.Hour }
		w.StartAll()
		w.Fill()
		w.collectRequests()
		const rooms, busyRooms, messages = 30, 5, 60
		w.addRooms(rooms)
		w.addMessages(busyRooms, messages)
		w.measure() // its writes have an effect the first time
		compare := func(before, after map[string]uint64, what string, allowed map[string]string) {
			for _, name := range slices.Sorted(maps.Keys(before)) {
				const slack = 200
				if grows := after[name] > before[name]*5/4+slack; grows && allowed[name] == "" {
					t.Errorf("%s reads %d keys, and %d beside ten times the %s", name, before[name], after[name], what)
				} else if grows || simcluster.APICalls[name].Kind == 0 {
					t.Logf("%s: %d keys, and %d beside ten times the %s", name, before[name], after[name], what)
				}
			}
		}
		small := w.measureAll()
		w.addMessages(busyRooms, 9*messages)
		longer := w.measureAll()
		compare(small, longer, "messages", nil)
		w.addRooms(9 * rooms)
		compare(longer, w.measureAll(), "rooms and users", growsWithRooms)
	})
}
