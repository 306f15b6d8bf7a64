package bench

import (
	"context"
	"time"
)

// begin creates the Host that runs the servers, and fills in the header of the report.
func (p *Plan) begin() (*Host, Measured, error) {
	m := Measured{Began: time.Now(), Rounds: p.Rounds, Measure: p.Measure, Quick: p.Quick}
	if p.Only != nil {
		m.Only = p.Only.String()
	}
	host, err := NewHost(p.Dir)
	if err != nil {
		return nil, m, err
	}
	if m.Machine, err = readMachine(host.dir); err != nil {
		_ = host.Close()
		return nil, m, err
	}
	return host, m, nil
}

// run runs the load of a row on a server. round counts from 1.
func (p *Plan) run(ctx context.Context, row string, round int, t Target, spec Spec) (Result, error) {
	return Run(ctx, t, spec, func(now Progress) {
		now.Round, now.Rounds = round, p.Rounds
		p.tell(row, now)
	})
}
