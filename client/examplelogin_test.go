package client_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"time"

	"raftboard/client"
	"raftboard/client/profile"
	boardpb "raftboard/fsm/pb"
	"raftboard/transport"
	"raftboard/transport/certs"
	"raftboard/transport/invite"
)

// A node of `raftboard dev` needs no login, and believes the name that the caller states.
func ExampleDial() {
	endpoint := sharedEndpoint() // "127.0.0.1:8970" for `raftboard dev`

	c, err := client.Dial(client.Config{Endpoints: []string{endpoint}, As: "ann"})
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	printAuthor(c.Board("default"))
	// Output: written by ann
}

// A login string has all that a client needs to reach a secured cluster.
func ExampleLoginConfig() {
	login, _, stop := startSecuredNode("bob") // `raftboard invite bob --role worker` prints such a string
	defer stop()

	cfg, err := client.LoginConfig(context.Background(), login)
	if err != nil {
		log.Fatal(err)
	}
	c, err := client.Dial(cfg)
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	printAuthor(c.Board("default"))
	// Output: written by bob
}

// A program uses the login that `raftboard login` has saved.
func ExampleProfileConfig() {
	defer logIn("work", "carol")()

	cfg, err := client.ProfileConfig("work") // "" is the current login
	if err != nil {
		log.Fatal(err)
	}
	c, err := client.Dial(cfg)
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	printAuthor(c.Board("default"))
	// Output: written by carol
}

// printAuthor shows who the board takes the caller for.
func printAuthor(board *client.Board) {
	ctx := context.Background()
	if _, err := board.Append(ctx, "facts/hello", []byte(`"Hello"`), client.AppendOptions{}); err != nil {
		log.Fatal(err)
	}
	got, _, err := board.Get(ctx, "facts/hello", client.ReadOptions{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("written by", got.Entry.Author)
}

// startSecuredNode does what `raftboard serve --init` and `raftboard invite` do.
func startSecuredNode(worker string) (login, dataDir string, stop func()) {
	_, stop = startExampleNode(func(cfg *transport.Config) {
		cfg.Auth, cfg.Enrollment.Init = transport.AuthToken, true
		dataDir = cfg.DataDir
	})
	access, err := transport.ReadLocalAccess(dataDir)
	if err != nil {
		log.Fatal(err)
	}
	files, err := certs.OpenClient(access.TLS)
	if err != nil {
		log.Fatal(err)
	}
	operator, err := client.Dial(client.Config{Endpoints: []string{access.Endpoint}, TLS: files.Fresh(access.ServerName)})
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = operator.Close() }()
	credential := &boardpb.Credential{Principal: worker, Roles: []boardpb.Role{boardpb.Role_ROLE_WORKER}}
	invitation, err := operator.Invite(context.Background(), credential, time.Hour)
	if err != nil {
		log.Fatal(err)
	}
	return invitation.Text, dataDir, stop
}

// logIn starts a secured node, and saves a login to it. It keeps away from the developer's own logins.
func logIn(profileName, worker string) (cleanUp func()) {
	text, dataDir, stop := startSecuredNode(worker)
	login, err := invite.Parse(text, invite.Login)
	if err != nil {
		log.Fatal(err)
	}
	authorities, err := login.Trust(context.Background(), nil)
	if err != nil {
		log.Fatal(err)
	}
	const variable = "RAFTBOARD_CONFIG_DIR"
	before := os.Getenv(variable)
	if err := os.Setenv(variable, filepath.Join(dataDir, "logins")); err != nil {
		log.Fatal(err)
	}
	if _, err := profile.UserStore().Save(profile.Profile{Name: profileName, Endpoints: login.Endpoints}, authorities, login.Token); err != nil {
		log.Fatal(err)
	}
	return func() {
		_ = os.Setenv(variable, before)
		stop()
	}
}
