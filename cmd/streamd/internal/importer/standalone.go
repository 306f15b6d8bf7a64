package importer

import "github.com/streamd/streamd/cmd/streamd/internal/connect"

// checkStandalone returns an error if p is reached through a standalone-port, and the run cannot be
// completed there.
func (x *Run) checkStandalone(p *Place) error {
	addr := p.Nodes[0].Addr
	switch {
	case !p.Standalone, x.Users, x.Path != "":
		return nil
	case x.Back:
		return connect.NeedsNodes(addr, "--back")
	case x.Switch:
		return connect.NeedsNodes(addr, "--switch")
	case x.Follow && !x.Scan:
		return connect.NeedsNodes(addr, "--follow")
	}
	// The run scans both sides, so find out now whether that covers all shards.
	if _, err := p.Nodes[0].Do("SCAN", "0", "COUNT", "1"); connect.ShardsElsewhere.In(err) {
		return err
	}
	return nil
}
