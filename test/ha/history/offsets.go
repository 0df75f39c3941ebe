package history

import "time"

// A Place is an offset of a queue.
type Place struct {
	Topic  string
	Queue  int
	Offset int64
}

// A Sighting is the record that a broker has shown at a place.
type Sighting struct {
	Place
	Record string // its offset in the log, its store time and its ID
	Broker string
	At     time.Time
}

// NoRecord is the Record of a Sighting at which a broker moved its reader back.
const NoRecord = "nothing"

// checkSightings checks that every broker has always shown the same record at a place.
func (c *checker) checkSightings() {
	first := make(map[Place]Sighting)
	for _, s := range c.Sightings {
		before, seen := first[s.Place]
		switch {
		case !seen:
			first[s.Place] = s
			c.Count("offsets compared in "+s.Topic, 1)
		case before.Record != s.Record:
			c.Violate(TakenBack, "at %v, %s showed %s at %s, and %s showed %s at %s", s.Place,
				before.Broker, before.Record, before.At.Format(TimeFormat), s.Broker, s.Record, s.At.Format(TimeFormat))
		}
	}
}
