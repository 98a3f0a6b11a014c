package enroll

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/time/rate"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	boardpb "raftboard/fsm/pb"
	"raftboard/internal/concurrent"
	"raftboard/transport/internal/auth"
	"raftboard/transport/internal/refusal"
	"raftboard/transport/invite"
	wirepb "raftboard/transport/pb"
)

const (
	// patience is how long a node tries to reach the cluster of its join string.
	patience     = time.Minute
	admitWithin  = 20 * time.Second // a member may first have to remove a dead node that has this node's name
	pauseBetween = 500 * time.Millisecond
)

// RefusedError is an answer to a join string that waiting does not change.
type RefusedError struct{ Why, Hint string }

func (e *RefusedError) Error() string { return e.Why }

// notAdmittedError says why the nodes that answered could admit nobody. It counts as invite.ErrUnreachable.
type notAdmittedError struct{ error }

func (notAdmittedError) Is(target error) bool { return target == invite.ErrUnreachable }

// AskToJoin presents a join string to its cluster, which the string identifies by a hash of the certificate authority. describe
// builds the request. It gets the endpoint that has answered, because this machine's own address depends on the route to that
// endpoint. Unless ctx has ended, the error is a *RefusedError, or matches invite.ErrUnreachable.
func AskToJoin(ctx context.Context, in invite.Invitation, describe func(via string) *wirepb.AdmitRequest, dial invite.Dialer,
	logger hclog.Logger) (*wirepb.AdmitResponse, error) {
	all := in.Endpoints
	if own := describe(all[0]).GrpcAddr; len(all) == 1 && all[0] == own {
		return nil, &RefusedError{"the join string names no node but this one, " + own,
			"get a string from a node that runs, or give this node its own --advertise; the first node of a new cluster takes --init"}
	}
	progress := rate.Sometimes{First: 1, Interval: 10 * time.Second}
	for began := time.Now(); ; {
		answer, asked, err := askOnce(ctx, in, describe, dial)
		switch {
		case err == nil || errors.As(err, new(*RefusedError)):
			return answer, err
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case time.Since(began) >= patience && errors.Is(err, invite.ErrUnreachable):
			return nil, err
		case time.Since(began) >= patience:
			return nil, notAdmittedError{err}
		}
		progress.Do(func() { logger.Info("waiting for the cluster of the join string", "why", err.Error()) })
		// The node that was just asked may be cut off from the others, so leave it out of the next round, unless it is the only
		// one.
		in.Endpoints = slices.DeleteFunc(slices.Clone(all), func(addr string) bool { return addr == asked })
		if len(in.Endpoints) == 0 {
			in.Endpoints = all
		}
		if err := concurrent.Sleep(ctx, pauseBetween); err != nil {
			return nil, err
		}
	}
}

func askOnce(ctx context.Context, in invite.Invitation, describe func(string) *wirepb.AdmitRequest,
	dial invite.Dialer) (answer *wirepb.AdmitResponse, asked string, err error) {
	asked, bundle, err := in.FindNode(ctx, dial)
	if errors.Is(err, invite.ErrOtherCluster) {
		return nil, "", &RefusedError{err.Error(), "mend that, or get a new string with `raftboard invite --node` from the cluster that you mean"}
	} else if err != nil {
		return nil, "", err
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(bundle)
	ctx, cancel := context.WithTimeout(metadata.AppendToOutgoingContext(ctx, auth.TokenHeader, "Bearer "+in.Token), admitWithin)
	defer cancel()
	err = invite.Call(asked, dial, &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: trusted}, func(cluster wirepb.EnrollmentClient) error {
		answer, err = cluster.Admit(ctx, describe(asked))
		return err
	})
	switch r := refusal.ResultFromError(err); {
	case err == nil:
		return answer, asked, nil
	case r == nil:
		return nil, asked, fmt.Errorf("%s: %s", asked, status.Convert(err).Message())
	case r.Code == boardpb.Code_CODE_UNAVAILABLE || r.Code == boardpb.Code_CODE_LIMIT_IN_FLIGHT || r.Code == boardpb.Code_CODE_RATE_LIMITED:
		return nil, asked, fmt.Errorf("%s: %s", asked, r.Message)
	default:
		return nil, asked, &RefusedError{r.Message, r.Hint}
	}
}
