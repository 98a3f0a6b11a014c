package metrics

import (
	"reflect"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	boardpb "raftboard/fsm/pb"
	wirepb "raftboard/transport/pb"
)

// Face is the way by which a call came.
type Face string

// The faces.
const (
	Session Face = "session"
	Unary   Face = "unary"
	HTTP    Face = "http" // the JSON API and MCP on the HTTP port
)

// calls counts the calls of clients by their kind.
type calls struct {
	kinds     map[kind]*series
	requests  *prometheus.CounterVec
	durations *prometheus.HistogramVec
}

// kind is what a call asks for, as the Go type of its arm in the message, and its face.
type kind struct {
	arm  reflect.Type
	face Face
}

// series are those of a kind, made when the first of its calls comes.
type series struct {
	op      string
	made    sync.Once
	took    prometheus.Observer
	ok      prometheus.Counter
	refused *prometheus.CounterVec // by code: a refusal may take a look-up
}

func newCalls(r *register) *calls {
	c := &calls{kinds: map[kind]*series{},
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "raftboard_requests_total",
			Help: "Calls of clients by operation; the code is ok, or why they were refused."}, []string{"op", "face", "code"}),
		durations: prometheus.NewHistogramVec(both("raftboard_request_duration_seconds", "From the arrival of a call to its answer.",
			secondsEdges()), []string{"op", "face"}),
	}
	r.add(c.requests)
	r.add(c.durations)
	c.know(&boardpb.Command{}, "op", func(m proto.Message) any { return m.(*boardpb.Command).GetOp() })
	c.know(&wirepb.ReadRequest{}, "query", func(m proto.Message) any { return m.(*wirepb.ReadRequest).GetQuery() })
	return c
}

// know makes a kind of each arm that a message has.
func (c *calls) know(m proto.Message, oneof protoreflect.Name, arm func(proto.Message) any) {
	r := m.ProtoReflect()
	fields := r.Descriptor().Oneofs().ByName(oneof).Fields()
	for i := range fields.Len() {
		field := fields.Get(i)
		r.Set(field, r.NewField(field))
		for _, face := range []Face{Session, Unary, HTTP} {
			c.kinds[kind{reflect.TypeOf(arm(m)), face}] = &series{op: string(field.Name())}
		}
	}
}

func (c *calls) answered(face Face, arm any, code boardpb.Code, took time.Duration) {
	if s := c.count(face, arm, code); s != nil {
		s.took.Observe(took.Seconds())
	}
}

// armOf is the arm of a command that does what a step does.
func armOf(step *boardpb.WorkStep) any {
	switch step.GetOp().(type) {
	case *boardpb.WorkStep_Complete:
		return (*boardpb.Command_Complete)(nil)
	case *boardpb.WorkStep_Fail:
		return (*boardpb.Command_Fail)(nil)
	case *boardpb.WorkStep_Release:
		return (*boardpb.Command_Release)(nil)
	case *boardpb.WorkStep_ClaimNext:
		return (*boardpb.Command_ClaimNext)(nil)
	case *boardpb.WorkStep_StoreSteps:
		return (*boardpb.Command_StoreSteps)(nil)
	case *boardpb.WorkStep_Emit:
		return (*boardpb.Command_Emit)(nil)
	}
	return nil
}

// count counts a call or a step of a work batch, and returns the series of its kind.
func (c *calls) count(face Face, arm any, code boardpb.Code) *series {
	s := c.kinds[kind{reflect.TypeOf(arm), face}]
	if s == nil {
		return nil // it asked for nothing that this binary knows
	}
	s.made.Do(func() {
		s.took = c.durations.WithLabelValues(s.op, string(face))
		s.refused = c.requests.MustCurryWith(prometheus.Labels{"op": s.op, "face": string(face)})
		s.ok = s.refused.WithLabelValues("ok")
	})
	if code == boardpb.Code_CODE_UNSPECIFIED {
		s.ok.Inc()
	} else {
		s.refused.WithLabelValues(word(code.String(), "CODE_")).Inc()
	}
	return s
}
