package attachment

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/wire"
)

// A stored part can be decrypted only as a whole, and may need minutes on an uplink. It therefore
// travels as its partSum and then, from any offset, as pieces that are encrypted one by one. Each
// piece follows its length.
const (
	// partPath is where a gateway takes a partRequest. No other site can reach it.
	partPath = "/copies/v1/part"
	// piecesParam, in a request for an object, asks for its pieces from an offset on.
	piecesParam = "pieces"
	pieceBytes  = 16 << 10
	// stallTimeout ends a transfer in which no byte arrives.
	stallTimeout = 2 * time.Minute
)

func pieceName(object string, offset int) string { return fmt.Sprint(object, "#", offset) }

// withPieces serves the pieces of this node's objects, and passes other requests on.
func (s *Service) withPieces(next http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		if !query.Has(piecesParam) {
			next.ServeHTTP(w, r)
			return
		}
		app, object := query.Get("app"), r.PathValue("name")
		offset, err := strconv.Atoi(query.Get(piecesParam))
		if err != nil || !s.ownsObject(app, object) {
			s.files.Refuse(w, wire.Errorf(wire.CodeBadRequest, "invalid offset, or app %q has no such object", app))
			return
		}
		data, err := s.files.PartContent(r.Context(), servedStore{s.local.objects, s}, app, object)
		s.sendPieces(r.Context(), w, app, object, offset, &partTransfer{sum: sumOf(data), data: data, ended: true, err: err})
	}
}

// servePart handles a partRequest as the gateway.
func (s *Service) servePart(w http.ResponseWriter, r *http.Request) {
	var req partRequest
	if err := readJSON(r.Body, &req); err != nil {
		s.files.Refuse(w, wire.Errorf(wire.CodeBadRequest, "invalid request for a part: %v", err))
		return
	}
	s.sendPieces(r.Context(), w, req.App, req.Object, req.Offset, s.startPart(req, s.local.node))
}

// sendPieces responds with a part as it arrives. After a later failure, the response ends early.
func (s *Service) sendPieces(ctx context.Context, w http.ResponseWriter, app, object string, offset int, t *partTransfer) {
	if _, err := t.read(ctx, 1); errors.Is(err, files.ErrDamaged) {
		w.WriteHeader(http.StatusGone)
		return
	} else if err != nil {
		if ctx.Err() == nil {
			s.files.Refuse(w, err)
		}
		return
	}
	sum, _, _ := t.state()
	failed := binary.Write(w, binary.BigEndian, sum)
	for offset = max(offset, 0); failed == nil && offset < int(sum.Size); {
		data, err := t.read(ctx, offset+1)
		if err != nil || len(data) <= offset {
			return
		}
		end := min(len(data), offset+pieceBytes)
		piece, err := s.cfg.Keys.EncryptData(app, pieceName(object, offset), data[offset:end])
		if err != nil {
			return
		}
		_, failed = w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(piece))), piece...))
		if offset = end; failed == nil && end == len(data) {
			failed = http.NewResponseController(w).Flush()
		}
	}
}

// httpRequest asks the node with the copy, or else a gateway.
func (req partRequest) httpRequest(ctx context.Context, node string) (*http.Request, error) {
	to := url.URL{Scheme: "http", Host: nodeHost(node), Path: partPath}
	if node == req.Node {
		to.Path, to.RawQuery = objectsPath+req.Object, url.Values{
			"app": {req.App}, "room": {req.Room}, "file": {req.File}, piecesParam: {strconv.Itoa(req.Offset)},
		}.Encode()
		return http.NewRequestWithContext(ctx, http.MethodGet, to.String(), nil)
	}
	body, _ := json.Marshal(req) // strings and numbers cannot fail
	return http.NewRequestWithContext(ctx, http.MethodPost, to.String(), bytes.NewReader(body))
}

// receivePart gets from a node what a transfer lacks.
func (s *Service) receivePart(ctx context.Context, node string, req partRequest, t *partTransfer) error {
	if !s.cfg.Cluster.Reachable(node) {
		return unreachable(node, errors.New("it is offline"))
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stall := time.AfterFunc(stallTimeout, cancel)
	defer stall.Stop()
	_, had, _ := t.state()
	req.Offset = len(had)
	request, err := req.httpRequest(ctx, node)
	if err != nil {
		return err
	}
	request.Header["Idempotency-Key"] = nil // see callNode
	resp, err := s.transport.client.RoundTrip(request)
	if err != nil {
		return unreachable(node, err)
	}
	defer resp.Body.Close()
	switch resp.StatusCode {
	case http.StatusOK:
		err = s.readPieces(pacedBody{resp.Body, func(int) { stall.Reset(stallTimeout) }}, req, t)
	case http.StatusGone:
		err = files.ErrDamaged
	default:
		refusal := new(wire.Error)
		if err = readJSON(resp.Body, refusal); err == nil {
			err = refusal
		}
	}
	if err != nil && wire.Code(err) == "" && !errors.Is(err, files.ErrDamaged) {
		err = unreachable(node, err)
	}
	return err
}

func (s *Service) readPieces(body io.Reader, req partRequest, t *partTransfer) error {
	var sum partSum
	if err := binary.Read(body, binary.BigEndian, &sum); err != nil {
		return err
	}
	earlier, data, _ := t.state()
	if sum.Size == 0 || sum.Size > 2*files.PartBytes || req.Part >= 0 && int(sum.Size) != req.Size || len(data) > 0 && sum != earlier {
		return files.ErrDamaged
	}
	for len(data) < int(sum.Size) {
		var size uint32
		if err := binary.Read(body, binary.BigEndian, &size); err != nil {
			return err
		}
		if size > 2*pieceBytes {
			return files.ErrDamaged
		}
		piece := make([]byte, size)
		_, err := io.ReadFull(body, piece)
		if err == nil {
			piece, err = s.cfg.Keys.DecryptData(req.App, pieceName(req.Object, len(data)), piece)
		}
		if err != nil {
			return err
		}
		if len(piece) == 0 {
			return files.ErrDamaged
		}
		data = append(data, piece...)
		t.update(func() { t.sum, t.data = sum, data })
	}
	if sumOf(data) != sum {
		return files.ErrDamaged
	}
	return nil
}
