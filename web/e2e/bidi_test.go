package e2e

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"sync"

	"github.com/chromedp/chromedp/kb"
	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"
)

// bidiSession is a WebDriver BiDi connection, which Firefox has in place of Chromium's protocol. It runs one command at a time.
type bidiSession struct {
	mu     sync.Mutex
	conn   net.Conn
	lastID int
	active string // the window that has the focus
}

func dialBiDi(url string) (*bidiSession, error) {
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	conn, _, _, err := ws.Dial(ctx, url+"/session")
	if err != nil {
		return nil, err
	}
	s := &bidiSession{conn: conn}
	return s, s.call(ctx, "session.new", object{"capabilities": object{"alwaysMatch": object{"acceptInsecureCerts": true}}}, nil)
}

func (s *bidiSession) call(ctx context.Context, method string, params object, result any) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastID++
	deadline, _ := ctx.Deadline()
	command, err := json.Marshal(object{"id": s.lastID, "method": method, "params": params})
	if err := errors.Join(err, s.conn.SetReadDeadline(deadline), wsutil.WriteClientText(s.conn, command)); err != nil {
		return err
	}
	for {
		var response struct {
			ID             int
			Error, Message string
			Result         json.RawMessage
		}
		text, err := wsutil.ReadServerText(s.conn)
		switch err = cmp.Or(err, json.Unmarshal(text, &response)); {
		case err != nil:
			return fmt.Errorf("%s: %w", method, err)
		case response.ID != s.lastID: // its command has timed out
		case response.Error != "":
			return fmt.Errorf("%s: %s: %s", method, response.Error, response.Message)
		case result == nil:
			return nil
		default:
			return json.Unmarshal(response.Result, result)
		}
	}
}

// bidiDriver drives one window. Each command gives it the focus, so tests cannot run in parallel.
type bidiDriver struct {
	session *bidiSession
	window  string
}

func (d bidiDriver) call(ctx context.Context, method string, params object, result any) error {
	if d.session.active != d.window {
		d.session.active = d.window
		if err := d.session.call(ctx, "browsingContext.activate", object{"context": d.window}, nil); err != nil {
			return err
		}
	}
	params["context"] = d.window
	return d.session.call(ctx, method, params, result)
}

func (d bidiDriver) navigate(ctx context.Context, link string) error {
	return d.call(ctx, "browsingContext.navigate", object{"url": link, "wait": "complete"}, nil)
}

func (d bidiDriver) reload(ctx context.Context) error {
	return d.call(ctx, "browsingContext.reload", object{"wait": "complete"}, nil)
}

// remoteValue returns the value of a script in the protocol's own form.
func (d bidiDriver) remoteValue(ctx context.Context, script string) (object, error) {
	var outcome struct {
		Result           object
		ExceptionDetails *struct{ Text string }
	}
	err := d.call(ctx, "script.evaluate", object{"expression": script, "awaitPromise": true, "target": object{"context": d.window}}, &outcome)
	if outcome.ExceptionDetails != nil {
		return nil, errors.New(outcome.ExceptionDetails.Text)
	}
	return outcome.Result, err
}

// plainValue removes the type tags from a remote value.
func plainValue(remote object) any {
	items, _ := remote["value"].([]any)
	switch remote["type"] {
	case "array":
		for i, item := range items {
			items[i] = plainValue(item.(object))
		}
		return items
	case "object":
		fields := object{}
		for _, item := range items {
			pair := item.([]any)
			fields[pair[0].(string)] = plainValue(pair[1].(object))
		}
		return fields
	}
	return remote["value"]
}

func (d bidiDriver) evaluate(ctx context.Context, script string, result any) error {
	value, err := d.remoteValue(ctx, script)
	if err != nil || result == nil {
		return err
	}
	return convert(plainValue(value), result)
}

var webDriverKeys = map[string]string{
	kb.Backspace: "\ue003", kb.Tab: "\ue004", kb.Enter: "\ue006", kb.Shift: "\ue008", kb.Control: "\ue009", kb.Escape: "\ue00c",
	kb.ArrowLeft: "\ue012", kb.ArrowUp: "\ue013", kb.ArrowRight: "\ue014", kb.ArrowDown: "\ue015",
}

func (d bidiDriver) keys(ctx context.Context, held, keys string) error {
	var actions []object
	add := func(kind, key string) {
		if key != "" {
			actions = append(actions, object{"type": kind, "value": cmp.Or(webDriverKeys[key], key)})
		}
	}
	add("keyDown", held)
	for _, key := range keys {
		add("keyDown", string(key))
		add("keyUp", string(key))
	}
	add("keyUp", held)
	return d.perform(ctx, "key", actions...)
}

func (d bidiDriver) perform(ctx context.Context, device string, actions ...object) error {
	return d.call(ctx, "input.performActions", object{"actions": []object{{"type": device, "id": device, "actions": actions}}}, nil)
}

// element scrolls an element into view and returns a reference to it.
func (d bidiDriver) element(ctx context.Context, selector string) (object, error) {
	node, err := d.remoteValue(ctx, `{ const e = document.querySelector(`+quote(selector)+`); e.scrollIntoView({block: 'nearest'}); e }`)
	return object{"sharedId": node["sharedId"]}, err
}

func (d bidiDriver) click(ctx context.Context, selector string) error {
	element, err := d.element(ctx, selector)
	if err != nil {
		return err
	}
	return d.perform(ctx, "pointer", object{"type": "pointerMove", "x": 0, "y": 0, "origin": object{"type": "element", "element": element}},
		object{"type": "pointerDown", "button": 0}, object{"type": "pointerUp", "button": 0})
}

func (d bidiDriver) upload(ctx context.Context, selector, file string) error {
	element, err := d.element(ctx, selector)
	if err != nil {
		return err
	}
	return d.call(ctx, "input.setFiles", object{"element": element, "files": []string{file}}, nil)
}

func (d bidiDriver) resize(ctx context.Context, width, height int64, scale float64) error {
	return d.call(ctx, "browsingContext.setViewport", object{"viewport": object{"width": width, "height": height}, "devicePixelRatio": scale}, nil)
}

func (d bidiDriver) screenshot(ctx context.Context) ([]byte, error) {
	var picture struct{ Data []byte }
	err := d.call(ctx, "browsingContext.captureScreenshot", object{}, &picture)
	return picture.Data, err
}
