package processor

import (
	"strconv"
	"strings"
	"sync"

	"github.com/wheelmq/wheelmq/broker/internal/consume/cold"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/difference"
	"github.com/wheelmq/wheelmq/remoting"
)

// ColdAdmin serves the requests about reads from the disk, 2001 to 2004. The requests change live keys, so each setting
// survives a restart and reaches the slaves.
type ColdAdmin struct {
	Cold     *cold.Service
	Settings *BrokerConfig

	mu sync.Mutex // makes the reading and the changing of the groups' thresholds one step
}

// Routes returns the request codes and their handlers.
func (a *ColdAdmin) Routes() []remoting.Route {
	routes := []remoting.Route{
		{Code: remoting.UpdateColdDataFlowCtrConfig, Does: remoting.ChangesShared, Handler: a.update},
		{Code: remoting.RemoveColdDataFlowCtrConfig, Does: remoting.ChangesShared, Handler: a.remove},
		{Code: remoting.GetColdDataFlowCtrInfo, Does: remoting.Reads, Handler: a.info},
		{Code: remoting.SetCommitLogReadMode, Does: remoting.ChangesShared, Handler: a.setMode},
	}
	for i := range routes {
		routes[i].Class = remoting.Admin
		routes[i].Since, routes[i].Test = "5.1", "broker/cold_limits_test.go"
	}
	return routes
}

// update takes lines of group=bytes.
func (a *ColdAdmin) update(ex *remoting.Exchange) error {
	pairs, err := config.ParseProperties(string(ex.Req.Body))
	if err != nil {
		return remoting.Errorf(remoting.InvalidParameter, "cannot parse the body as properties: %v", err)
	}
	return a.changeThresholds(ex, func(thresholds map[string]int64) error {
		for _, p := range pairs {
			bytes, err := strconv.ParseInt(strings.TrimSpace(p.Value), 10, 64)
			if err != nil || bytes < 0 || p.Key == "" || strings.ContainsAny(p.Key, ":;,=") {
				return remoting.Errorf(remoting.InvalidParameter,
					"nothing is changed: %.300q=%.40q is not a group and a number of bytes", p.Key, p.Value)
			}
			thresholds[p.Key] = bytes
		}
		return nil
	})
}

// remove takes the name of a group.
func (a *ColdAdmin) remove(ex *remoting.Exchange) error {
	return a.changeThresholds(ex, func(thresholds map[string]int64) error {
		delete(thresholds, strings.TrimSpace(string(ex.Req.Body)))
		return nil
	})
}

func (a *ColdAdmin) changeThresholds(ex *remoting.Exchange, change func(map[string]int64) error) error {
	a.Settings.Differences.Use(difference.ColdLimitsKept)
	a.mu.Lock()
	defer a.mu.Unlock()
	thresholds, err := a.Settings.Config.Get().GroupThresholds()
	if err != nil {
		return err
	}
	if err := change(thresholds); err != nil {
		return err
	}
	return a.Settings.apply(ex, []config.Pair{config.GroupThresholdsPair(thresholds)})
}

func (a *ColdAdmin) info(ex *remoting.Exchange) error {
	info := a.Cold.Info()
	return encodeBody(ex, &info)
}

// setMode takes 0, which reads ahead, or 1. The remarks are RocketMQ's.
func (a *ColdAdmin) setMode(ex *remoting.Exchange) error {
	text, _ := ex.Req.Ext.Get("READ_AHEAD_MODE")
	mode := string(text)
	if mode != "0" && mode != "1" {
		return remoting.Errorf(remoting.InvalidParameter, "set commitlog readahead mode param value error")
	}
	if err := a.Settings.apply(ex, []config.Pair{{Key: "dataReadAheadEnable", Value: strconv.FormatBool(mode == "0")}}); err != nil {
		return err
	}
	ex.Reply.Remark = "set commitlog readahead mode success, mode: " + mode
	return nil
}
