package broker

import "github.com/wheelmq/wheelmq/internal/model/finding"

// Findings returns what the services have found beside their checks of health.
func (b *Broker) Findings() (list []finding.Finding) {
	for _, s := range b.services {
		if s.findings != nil {
			list = append(list, s.findings()...)
		}
	}
	return list
}
