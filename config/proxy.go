package config

// FreePort as the value of grpcPort takes any free port.
const FreePort = -1

// Proxy holds the keys of the gRPC proxy. Those that RocketMQ's proxy has keep their names.
type Proxy struct {
	GRPCPort      int    `key:"grpcPort" default:"8081" min:"-1" max:"65535" doc:"port for gRPC clients, 0 for none, -1 for a free one; unset, a broker with another listenPort takes a free one"`
	GRPCAdvertise string `key:"grpcAdvertise" default:"" doc:"endpoint in gRPC routes, written like advertise; unset: the one that the client used, with the host of advertise if that is set"`

	RemotingListenPort int    `key:"remotingListenPort" local:"true" default:"0" max:"65535" doc:"port at which the proxy is name server and broker for remoting clients, 0 for none"`
	RemotingAccessAddr string `key:"remotingAccessAddr" local:"true" default:"" doc:"host, or host:port, in the routes of that port; unset: the address that the client reached"`
	ProxyConfigPath    string `key:"com.rocketmq.proxy.configPath" local:"true" default:"" doc:"--proxy-config as a system property"`

	UseDelayLevel               bool  `key:"useDelayLevel" live:"true" group:"true" default:"false" doc:"round the delivery time of a gRPC message up to a level of messageDelayLevel"`
	MaxDelayTimeMills           int64 `key:"maxDelayTimeMills" live:"true" group:"true" default:"0" doc:"ms that the delivery time of a gRPC message may lie ahead; 0: the broker's limit"`
	EnableTopicMessageTypeCheck bool  `key:"enableTopicMessageTypeCheck" live:"true" group:"true" default:"true" doc:"a gRPC message must have the message.type of its topic"`

	EnableProxyAutoRenew         bool  `key:"enableProxyAutoRenew" live:"true" group:"true" default:"true" doc:"keep messages invisible while a gRPC push consumer works on them"`
	DefaultInvisibleTimeMills    int64 `key:"defaultInvisibleTimeMills" default:"60000" min:"100" max:"43200000" doc:"ms that such a message is invisible at first and after each renewal"`
	RenewMaxTimeMillis           int64 `key:"renewMaxTimeMillis" default:"10800000" max:"31536000000" doc:"ms after which renewal ends"`
	MinInvisibleTimeMillsForRecv int64 `key:"minInvisibleTimeMillsForRecv" live:"true" group:"true" default:"10000" doc:"shortest invisible time that a gRPC receive may ask for, ms"`
	MaxInvisibleTimeMills        int64 `key:"maxInvisibleTimeMills" live:"true" group:"true" default:"43200000" min:"1" doc:"longest invisible time that a gRPC client may ask for, ms"`
	GRPCMinLongPollingMillis     int64 `key:"grpcClientConsumerMinLongPollingTimeoutMillis" live:"true" default:"5000" max:"3600000" doc:"shortest long poll of a gRPC receive, ms"`
	GRPCMaxLongPollingMillis     int64 `key:"grpcClientConsumerMaxLongPollingTimeoutMillis" live:"true" default:"20000" min:"1" max:"3600000" doc:"longest long poll of a gRPC receive, ms"`

	MaxLiteTopicSize            int   `key:"maxLiteTopicSize" live:"true" group:"true" default:"64" min:"1" max:"255" doc:"longest name of a lite topic that a gRPC client may use, bytes; WheelMQ's brokers take 64"`
	MaxLiteRenewNumPerChannel   int   `key:"maxLiteRenewNumPerChannel" live:"true" group:"true" default:"100" min:"1" doc:"messages that a lite push consumer may hold before its receives wait"`
	MaxSyncLiteSubscriptionRate int64 `key:"maxSyncLiteSubscriptionRate" live:"true" group:"true" default:"5000" min:"1" doc:"requests a second with which gRPC clients may add lite subscriptions"`

	GRPCClientLostMillis      int64 `key:"grpcClientLostMillis" default:"3000" min:"1" max:"3600000" doc:"ms after its stream or connection broke at which a push consumer's messages are given back"`
	GRPCKeepAliveMillis       int64 `key:"grpcKeepAliveMillis" default:"30000" min:"1000" max:"86400000" doc:"ms of silence after which a gRPC connection is pinged, and that it has to answer"`
	GRPCClientIdleTimeMills   int64 `key:"grpcClientIdleTimeMills" default:"120000" min:"1" max:"86400000" doc:"ms after which a gRPC connection without calls or streams is closed"`
	GRPCShutdownTimeSeconds   int64 `key:"grpcShutdownTimeSeconds" default:"2" max:"3600" doc:"seconds that a stop waits for gRPC push consumers to acknowledge what they hold"`
	GRPCMaxInboundMessageSize int64 `key:"grpcMaxInboundMessageSize" default:"136314880" min:"1024" max:"2147483647" doc:"largest gRPC request, bytes"`
	GRPCMaxClients            int64 `key:"grpcMaxClients" default:"100000" min:"1" max:"100000000" doc:"gRPC clients at most"`
	GRPCMaxStreams            int64 `key:"grpcMaxStreams" live:"true" default:"100000" min:"1" doc:"open gRPC telemetry, receive and pull streams at most"`
	GRPCMaxHeldMessages       int64 `key:"grpcMaxHeldMessages" live:"true" default:"65536" min:"1" doc:"messages that are renewed for one gRPC client at most; it receives no more until it settles some"`
	GRPCMaxUnreadBytes        int64 `key:"grpcMaxUnreadBytes" live:"true" default:"67108864" min:"1" doc:"bytes that may wait for one gRPC client to read them before it receives no more"`
}
