package rtc

import (
	"sync"

	"github.com/pion/interceptor"
)

// lazyFactory delays the start of a NACK generator until the first packet of video. The generator
// wakes ten times a second, which would be most of what a listener costs while nobody speaks.
type lazyFactory struct{ interceptor.Factory }

// NewInterceptor implements interceptor.Factory.
func (f lazyFactory) NewInterceptor(id string) (interceptor.Interceptor, error) {
	generator, err := f.Factory.NewInterceptor(id)
	return &lazyGenerator{Interceptor: generator}, err
}

type lazyGenerator struct {
	interceptor.Interceptor
	start func()
}

// BindRTCPWriter is called once, before any stream is bound.
func (g *lazyGenerator) BindRTCPWriter(writer interceptor.RTCPWriter) interceptor.RTCPWriter {
	g.start = sync.OnceFunc(func() { g.Interceptor.BindRTCPWriter(writer) })
	return writer
}

// BindRemoteStream implements interceptor.Interceptor.
func (g *lazyGenerator) BindRemoteStream(info *interceptor.StreamInfo, in interceptor.RTPReader) interceptor.RTPReader {
	reader := g.Interceptor.BindRemoteStream(info, in)
	if info.ClockRate != VP8.ClockRate {
		return reader
	}
	return interceptor.RTPReaderFunc(func(p []byte, a interceptor.Attributes) (int, interceptor.Attributes, error) {
		n, a, err := reader.Read(p, a)
		if err == nil {
			g.start()
		}
		return n, a, err
	})
}
