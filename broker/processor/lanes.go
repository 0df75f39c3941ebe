package processor

import (
	"github.com/wheelmq/wheelmq/broker/internal/consume/lanes"
	"github.com/wheelmq/wheelmq/internal/model/lane"
	"github.com/wheelmq/wheelmq/remoting"
)

// Lanes returns the route by which tools ask for lanes.
func Lanes(service *lanes.Service) []remoting.Route {
	list := withBody(func(ex *remoting.Exchange, query *lane.Query) error { return encodeBody(ex, service.List(*query)) })
	return []remoting.Route{{
		Code: remoting.GetLanes, Name: "GET_LANES", Does: remoting.Reads, Class: remoting.Query, Handler: list, Since: "WheelMQ",
		Test: "broker/lanes_test.go",
	}}
}
