package api

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"connectrpc.com/connect"
)

// Who calls wrongly is told so in JSON, and what to call instead.
func TestRefusalsSayWhatToDo(t *testing.T) {
	h := New(func(string) (Caller, error) { return nobody{t}, nil })
	const rooms, bearer = "/starling.api.v1.RoomService/", "Bearer x"
	unknown := connect.CodeUnimplemented.String()
	for _, c := range []struct {
		call, token, body string
		status            int
		code, want        string
	}{
		{"POST /v1/rooms", bearer, "{}", http.StatusNotFound, unknown, "unknown route POST /v1/rooms: use POST /starling.api.v1.SERVICE/METHOD"},
		{"POST " + rooms + "MakeRoom", "", "{}", http.StatusNotFound, unknown, "unknown route POST " + rooms + "MakeRoom"},
		{"GET " + rooms + "ListRooms", bearer, "", http.StatusNotFound, unknown, "unknown route GET " + rooms + "ListRooms"},
		{"POST " + rooms + "ListRooms", "", "{}", http.StatusUnauthorized, "unauthenticated", "missing token: send the header Authorization: Bearer TOKEN"},
		{"POST " + rooms + "ListRooms", "x", "{}", http.StatusUnauthorized, "unauthenticated", "send the header Authorization: Bearer"},
		{"POST " + rooms + "CreateRoom", bearer, `{"room":"team"}`, http.StatusBadRequest, "invalid_argument", "CreateRoom requires access, which must be one of ACCESS_OPEN, ACCESS_MEMBERS, ACCESS_GROUP, "},
		{"POST " + rooms + "CreateRoom", bearer, `{"room":"team","access":"GROUP"}`, http.StatusBadRequest, "invalid_argument", `field access: "GROUP": must be one of ACCESS_OPEN, `},
		{"POST " + rooms + "AddMember", bearer, `{"room":"team"}`, http.StatusBadRequest, "invalid_argument", "AddMember requires user"},
		{"POST /starling.api.v1.MessageService/EditMessage", bearer, `{"room":"team","content":"x"}`, http.StatusBadRequest, "invalid_argument", "EditMessage requires seq"},
		{"POST /starling.api.v1.HookService/SetHook", bearer, `{"hook":{"kind":"WEBHOOK"}}`, http.StatusBadRequest, "invalid_argument", "must be one of HOOK_KIND_WEBHOOK, HOOK_KIND_BEFORE_SEND, HOOK_KIND_FILTER"},
	} {
		method, path, _ := strings.Cut(c.call, " ")
		r := httptest.NewRequest(method, path, strings.NewReader(c.body))
		r.Header.Set("Authorization", c.token)
		r.Header.Set("Content-Type", "text/plain;charset=UTF-8") // as fetch says by itself
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		var said struct{ Code, Message string }
		if err := json.Unmarshal(w.Body.Bytes(), &said); err != nil || w.Code != c.status || said.Code != c.code || !strings.Contains(said.Message, c.want) {
			t.Errorf("%s with %q and %s is answered with %d %s, not with %d %s %s", c.call, c.token, c.body, w.Code, w.Body, c.status, c.code, c.want)
		}
	}
}
