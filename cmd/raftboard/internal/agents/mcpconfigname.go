package agents

import (
	"context"

	"raftboard/client"
	"raftboard/cmd/raftboard/exitcode"
	boardpb "raftboard/fsm/pb"
)

// checkLoginMayActAs asks the cluster whether the profile's token may use the name of --as. If it may not, every tool would
// answer forbidden. A host that calls --url may get another token, so that case gets only a warning.
func (a *app) checkLoginMayActAs(ctx context.Context, o mcpConfigOptions) error {
	p, name := a.g.ProfileInUse(), a.g.AsName()
	if usesProfileToken := p != nil && a.g.TokenFile == p.TokenFile(); !usesProfileToken {
		return nil
	}
	actsAsOther := name != "" && name != p.Principal
	// A hook without --url calls the bridge, the agent's local MCP server, which gets its name from its own configuration.
	hookCallsBridge := o.hook && o.url == ""
	if !actsAsOther || hookCallsBridge {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, a.g.Timeout)
	defer cancel()
	cluster, err := a.remote.Cluster(ctx)
	if err == nil {
		_, err = cluster.WhoAmI(ctx)
	}
	if client.CodeOf(err) == boardpb.Code_CODE_FORBIDDEN && o.url == "" {
		return &exitcode.Error{Status: exitcode.Forbidden,
			Msg:  "the profile " + p.Name + " is logged in as " + p.Principal + ", who may not act as " + a.g.As + ", so every tool would be refused",
			Hint: "leave out --as and RAFTBOARD_AS, or log in with the string of raftboard invite " + name}
	}
	if err != nil {
		a.console.Warn("warning: the profile %s is logged in as %s; unless that is an operator, its token cannot act as %s, so leave out --as",
			p.Name, p.Principal, name)
	}
	return nil
}
