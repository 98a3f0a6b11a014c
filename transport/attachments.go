package transport

import (
	"cmp"
	"path/filepath"

	"raftboard/transport/internal/attachments"
	"raftboard/transport/internal/blob"
)

// assembleAttachments sets up the service for attached files. It makes no call to their store, because a store that is down must
// not keep a node from starting.
func (s *Server) assembleAttachments() error {
	store, err := s.cfg.attachmentStore()
	if err != nil {
		return err
	}
	fingerprint := s.fingerprint
	if store.IsDirectory() && goesAlong(store.Location, s.cfg.DataDir) {
		fingerprint = ""
	}
	s.monitor.Attachments = attachments.New(s.ctx, attachments.Config{Store: store, Configured: s.cfg.Attachments != "", Fingerprint: fingerprint,
		Member: s.member, Board: s.service, AskStates: s.monitor.AskStates, Logger: s.cfg.Logger.Named("attachments")})
	s.service.Files = s.monitor.Attachments
	return nil
}

func (c *Config) attachmentStore() (*blob.Store, error) {
	store, err := blob.Open(cmp.Or(c.Attachments, filepath.Join(c.DataDir, "attachments")))
	if err != nil {
		return nil, &ConfigError{Setting: "attachments", Problem: err.Error(),
			Hint: "give a directory or s3://BUCKET/PREFIX; the address and keys of a bucket go into AWS_ENDPOINT_URL, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"}
	}
	return store, nil
}
