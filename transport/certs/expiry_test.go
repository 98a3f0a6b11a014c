package certs_test

import (
	"testing"
	"testing/synctest"
	"time"

	"raftboard/transport/certs"
)

func TestOnlyTheIssuingAuthorityOfABundleCountsForExpiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		older := authority(t)
		time.Sleep(time.Hour)
		issuer, want := authority(t), time.Now().Add(10*365*24*time.Hour)
		time.Sleep(time.Hour)
		request := certs.Request{Name: "n1", Hosts: []string{"n1"}, Nodes: true}
		files, err := certs.OpenNode(issued(t, t.TempDir(), request, issuer, older, authority(t)))
		if err != nil {
			t.Fatal(err)
		}
		if got := files.AuthorityExpires(); !got.Equal(want) {
			t.Errorf("the authority expires at %v, want %v", got, want)
		}
	})
}
