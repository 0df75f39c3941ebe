package namesrv

import (
	"hash/crc32"

	"github.com/sirupsen/logrus"

	"github.com/wheelmq/wheelmq/internal/base/handover"
	"github.com/wheelmq/wheelmq/internal/base/memory"
	"github.com/wheelmq/wheelmq/internal/base/neighbors"
	"github.com/wheelmq/wheelmq/internal/model/bounded"
	"github.com/wheelmq/wheelmq/remoting"
	"github.com/wheelmq/wheelmq/remoting/fastjson"
)

func (s *Server) register(ex *remoting.Exchange) error {
	ex.Reply.Ext.Open()
	var req remoting.RegisterBrokerRequest
	if err := remoting.DecodeHeader(&ex.Req.Ext, &req); err != nil {
		return err
	}
	remoteMaster, _ := ex.Req.Ext.Get(handover.RemoteMasterField)
	loopback, _ := ex.Req.Ext.Get(handover.LoopbackField)
	published, _ := ex.Req.Ext.Get(handover.PublishedField)
	names := []string{
		req.BrokerName, req.BrokerAddr, req.ClusterName, req.HAServerAddr, req.ZoneName, string(remoteMaster), string(loopback), string(published),
	}
	if err := bounded.Name.CheckEach("a name or an address of the broker", names...); err != nil {
		return err
	}
	if req.BodyCRC32 != 0 && int64(crc32.ChecksumIEEE(ex.Req.Body)&0x7FFFFFFF) != req.BodyCRC32 {
		return remoting.Errorf(remoting.SystemError, "crc32 not match")
	}
	reserve := func(int) bool { return true }
	if s.opts.Memory != nil && req.Compressed {
		holding := s.opts.Memory.Holding(memory.Decoding, ex.Conn.RemoteAddr(), nil)
		defer holding.Close()
		reserve = holding.Add
	}
	topics, err := decodeRegisterBody(ex.Req.Body, req.Compressed, ex.Req.Version, reserve)
	if err != nil {
		return &remoting.Error{Code: remoting.SystemError, Remark: "register broker failed: " + err.Error()}
	}
	r := Registration{
		BrokerIdentity: req.BrokerIdentity, HAServerAddr: req.HAServerAddr, EnableActingMaster: req.EnableActingMaster,
		TimeoutMs: req.HeartbeatTimeoutMillis, ConnID: ex.Conn.ID(), Topics: *topics, ZoneName: req.ZoneName,
		RemoteMaster: string(remoteMaster),
	}
	if len(loopback) > 0 && ex.Conn.RemoteAddr().Addr().Unmap().IsLoopback() {
		r.AdvertisedTo = s.overLoopback(string(loopback), req.BrokerAddr)
	}
	if len(published) > 0 {
		r.AdvertisedTo = publishedAt(string(published), neighbors.Current, r.AdvertisedTo)
		ex.Reply.Ext.String(handover.PublishedField, string(published))
	}
	_, r.KnowsActingMaster = ex.Req.Ext.Get("enableActingMaster")

	result, ok := s.table.Register(r, s.opts.WireClock.NowMillis(), s.advertise(ex.Conn))
	if !ok {
		return remoting.Errorf(remoting.SystemError, "register broker failed")
	}
	s.wake()
	if result.MasterAddr != "" {
		ex.Reply.Ext.String("masterAddr", result.MasterAddr)
		ex.Reply.Ext.String("haServerAddr", result.HAServerAddr)
	}
	if table := s.OrderTopics(); len(table) > 0 {
		return encode(ex, remoting.KVTable{Table: table})
	}
	return nil
}

// OrderTopics returns the ORDER_TOPIC_CONFIG that a broker receives when it registers.
func (s *Server) OrderTopics() map[string]string {
	if !s.config.on("returnOrderTopicConfigToBroker") {
		return nil
	}
	return s.kv.namespace(orderNamespace)
}

// OnOrderTopics sets a function that is called after a put to ORDER_TOPIC_CONFIG. The local broker needs it because it
// does not register periodically.
func (s *Server) OnOrderTopics(f func()) { s.kv.onOrderPut.Store(&f) }

func (s *Server) unregister(ex *remoting.Exchange, req *remoting.UnregisterBrokerRequest) error {
	removed := s.table.Unregister(*req, ex.Conn.ID())
	s.opts.Log.WithFields(logrus.Fields{"broker": req.BrokerName, "addr": req.BrokerAddr, "removed": removed}).Info("a broker unregistered")
	s.wake()
	return nil
}

func (s *Server) dataVersion(ex *remoting.Exchange, req *remoting.QueryDataVersionRequest) error {
	var theirs remoting.DataVersion
	if err := fastjson.Unmarshal(ex.Req.Body, &theirs); err != nil {
		return &remoting.Error{Code: remoting.SystemError, Remark: "data version: " + err.Error()}
	}
	version, known := s.table.Seen(*req, s.opts.WireClock.NowMillis())
	ex.Reply.Ext.Bool("changed", !known || version != theirs)
	if !known {
		return nil
	}
	return encode(ex, version)
}
