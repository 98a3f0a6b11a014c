package cluster

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	"raftboard/internal/jsonform"
	wirepb "raftboard/transport/pb"
)

func (a *app) nodeCommand() *cobra.Command {
	return cli.Noun("node", "Nodes of the cluster", a.nodeListCommand(), a.nodeAddCommand(), a.nodeRemoveCommand(),
		a.nodePromoteCommand(),
		a.nodeDemoteCommand(), a.nodeStepDownCommand(), a.nodeSettingsCommand())
}

func (a *app) nodeListCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "list", Short: "The nodes and how far they are",
		Examples: [2]string{`raftboard node list -o wide`, `raftboard node list -o name`},
		Args:     cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			s, err := a.remote.AskStatus(ctx, false)
			if err != nil {
				return err
			}
			nodes := s.GetNodes()
			view := render.View{Lines: []render.Object{}, Table: nodeTable(nodes, leaderOf(nodes))}
			for _, n := range nodes {
				view.Lines, view.Names = append(view.Lines, render.From(jsonform.Node(n))), append(view.Names, n.GetName())
			}
			view.Object = render.Obj("nodes", view.Lines)
			return a.console.Out.Print(view)
		}})
}

func leaderOf(nodes []*wirepb.NodeState) string {
	for _, n := range nodes {
		if n.GetRole() == "leader" {
			return n.GetId()
		}
	}
	return ""
}

// operate makes one call of the operators' face and prints what it says.
func (a *app) operate(ctx context.Context, name string, call func(*client.Cluster) (string, error)) error {
	c, err := a.remote.Cluster(ctx)
	if err != nil {
		return err
	}
	said, err := call(c)
	if err != nil {
		return cli.Refused(err)
	}
	return a.console.Out.Print(render.View{Object: render.Obj("outcome", "ok", "node", name, "message", said),
		Names: []string{name}, Text: said})
}

func (a *app) nodeAddCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "add NAME", Short: "Re-admit a name that was removed; a new node joins by itself with --join",
		Examples: [2]string{`raftboard node add node-3`, `raftboard node add node-3 -o json`},
		Args:     cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			return a.operate(ctx, args[0], func(c *client.Cluster) (string, error) {
				r, err := c.Add(ctx, args[0])
				return r.GetMessage(), err
			})
		}})
}

func (a *app) nodeRemoveCommand() *cobra.Command {
	var yes cli.ConfirmFlags
	c := cli.Leaf(cli.Verb{Use: "remove NODE", Short: "Take a node, by name or id, out of the cluster for good",
		Examples: [2]string{`raftboard node remove node-3`, `raftboard node remove 0d9f6a1e-… --yes`},
		Args:     cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			if ok, err := a.console.Confirm(yes, "remove node "+args[0]+" from the cluster"); !ok {
				return err
			}
			return a.operate(ctx, args[0], func(c *client.Cluster) (string, error) {
				r, err := c.Remove(ctx, args[0])
				return r.GetMessage(), err
			})
		}})
	yes.Declare(c.Flags())
	return c
}

func (a *app) nodePromoteCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "promote NODE", Short: "Give a node a vote",
		Examples: [2]string{`raftboard node promote node-4`, `raftboard node promote node-4 -o json`},
		Args:     cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			return a.operate(ctx, args[0], func(c *client.Cluster) (string, error) {
				r, err := c.Promote(ctx, args[0])
				return r.GetMessage(), err
			})
		}})
}

func (a *app) nodeDemoteCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "demote NODE", Short: "Take a node's vote; it goes on getting copies",
		Examples: [2]string{`raftboard node demote node-4`, `raftboard node demote node-4 -o json`},
		Args:     cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			return a.operate(ctx, args[0], func(c *client.Cluster) (string, error) {
				r, err := c.Demote(ctx, args[0])
				return r.GetMessage(), err
			})
		}})
}

func (a *app) nodeStepDownCommand() *cobra.Command {
	var to string
	c := cli.Leaf(cli.Verb{Use: "step-down", Short: "Hand leadership to another node",
		Examples: [2]string{`raftboard node step-down`, `raftboard node step-down --to node-2`},
		Args:     cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			return a.operate(ctx, to, func(c *client.Cluster) (string, error) {
				r, err := c.StepDown(ctx, to)
				return fmt.Sprintf("%s leads, term %d", r.GetLeader().GetName(), r.GetLeader().GetTerm()), err
			})
		}})
	c.Flags().StringVar(&to, "to", "", "to this node (default: the most up to date one)")
	return c
}
