package cluster

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"raftboard/client"
	"raftboard/client/jsonform"
	"raftboard/cmd/raftboard/internal/cli"
	"raftboard/cmd/raftboard/render"
	wirepb "raftboard/transport/pb"
)

func (a *app) nodeCommand() *cobra.Command {
	return cli.Noun(cli.Verb{Use: "node", Short: "List, remove and manage the nodes of the cluster",
		Long:    `A new node joins by itself, with "raftboard serve --join". Changes need the operator role.`,
		Example: `raftboard node list -o wide`},
		a.nodeListCommand(), a.nodeAddCommand(), a.nodeRemoveCommand(),
		a.nodePromoteCommand(),
		a.nodeDemoteCommand(), a.nodeStepDownCommand(), a.nodeSettingsCommand())
}

func (a *app) nodeListCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "list", Short: "List the nodes, with their roles and progress",
		Example: `raftboard node list`,
		Args:    cobra.NoArgs,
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

// operate makes one call of the cluster's admin API about a node, and prints its message.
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
	return cli.Leaf(cli.Verb{Use: "add NAME", Short: "Allow the name of a removed node to join again",
		Example: `raftboard node add n3`,
		Args:    cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			return a.operate(ctx, args[0], func(c *client.Cluster) (string, error) {
				r, err := c.Add(ctx, args[0])
				return r.GetMessage(), err
			})
		}})
}

func (a *app) nodeRemoveCommand() *cobra.Command {
	var yes cli.ConfirmFlags
	var force bool
	c := cli.Leaf(cli.Verb{Use: "remove NODE", Short: "Remove a node, by name or id, from the cluster for good",
		Example: `raftboard node remove n3 --dry-run`,
		Args:    cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			if ok, err := a.console.Confirm(yes, "remove node "+args[0]+" from the cluster"); !ok {
				return err
			}
			return a.operate(ctx, args[0], func(c *client.Cluster) (string, error) {
				remove := c.Remove
				if force {
					remove = c.ForceRemove
				}
				r, err := remove(ctx, args[0])
				return r.GetMessage(), err
			})
		}})
	yes.Declare(c.Flags())
	c.Flags().BoolVar(&force, "force", false, "remove the node even if it has the only copy of attached files")
	return c
}

func (a *app) nodePromoteCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "promote NODE", Short: "Give a non-voting node a vote",
		Example: `raftboard node promote n4`,
		Args:    cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			return a.operate(ctx, args[0], func(c *client.Cluster) (string, error) {
				r, err := c.Promote(ctx, args[0])
				return r.GetMessage(), err
			})
		}})
}

func (a *app) nodeDemoteCommand() *cobra.Command {
	return cli.Leaf(cli.Verb{Use: "demote NODE", Short: "Take a node's vote away; it keeps receiving the log",
		Example: `raftboard node demote n4`,
		Args:    cobra.ExactArgs(1),
		Run: func(ctx context.Context, args []string) error {
			return a.operate(ctx, args[0], func(c *client.Cluster) (string, error) {
				r, err := c.Demote(ctx, args[0])
				return r.GetMessage(), err
			})
		}})
}

func (a *app) nodeStepDownCommand() *cobra.Command {
	var to string
	c := cli.Leaf(cli.Verb{Use: "step-down", Short: "Hand the leadership to another node",
		Example: `raftboard node step-down --to n2`,
		Args:    cobra.NoArgs,
		Run: func(ctx context.Context, _ []string) error {
			return a.operate(ctx, to, func(c *client.Cluster) (string, error) {
				r, err := c.StepDown(ctx, to)
				return fmt.Sprintf("%s leads, term %d", r.GetLeader().GetName(), r.GetLeader().GetTerm()), err
			})
		}})
	c.Flags().StringVar(&to, "to", "", "make this node the leader (default: the most up-to-date one)")
	return c
}
