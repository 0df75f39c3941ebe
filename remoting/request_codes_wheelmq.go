package remoting

// This file lists every request code that WheelMQ adds to the protocol. RocketMQ's codes are in request_codes.go.

// Requests about a broker's role, which RocketMQ lacks. Package broker/replica defines their bodies.
const (
	GetReplicaStatus int32 = 9001
	PromoteBroker    int32 = 9002
	DemoteBroker     int32 = 9003
	CatchUpReplica   int32 = 9004
)

// GetReplicaState asks a WheelMQ master for its tables and progress beside the log. RocketMQ does not know it.
const GetReplicaState int32 = 9010

// Requests of a replica for its master's clock and files, which RocketMQ lacks. Package broker/seed defines their
// bodies.
const (
	GetSeedOffer int32 = 9020
	GetSeed      int32 = 9021
)

// Requests to a controller that RocketMQ does not have.
const (
	ControllerRaft        int32 = 9030 // between controllers
	ControllerChangePeer  int32 = 9031
	ControllerImportGroup int32 = 9032 // the header is a BrokerGroup, the body a ReplicasInfo
	ControllerRecover     int32 = 9033 // package internal/failover/recovery defines the bodies
	ControllerApply       int32 = 9034 // the heartbeat of a broker with messages that is not a member of its group
)

// VerifySignature asks a WheelMQ broker whether a user has signed a text. RocketMQ does not know it.
const VerifySignature int32 = 9040

// Requests with which operators reach all broker groups. RocketMQ lacks them.
const (
	Operate           int32 = 9050 // package internal/app/operations defines the body
	ReadBackup        int32 = 9051 // the same
	ForgetAbsentGroup int32 = 9052 // to a name server; the body is the group's name
	GetFindings       int32 = 9053
)

// Requests between broker groups, which RocketMQ lacks. The packages under broker/internal define their bodies.
const (
	ForwardRequest     int32 = 9060
	SurveyKeys         int32 = 9061
	ReleaseKey         int32 = 9062
	TransferMessages   int32 = 9063
	LookUpKeys         int32 = 9070
	BorrowTokens       int32 = 9071
	ListTopicConsumers int32 = 9072
)

// Requests that take a broker group out of its cluster, which RocketMQ lacks.
const (
	ForgetBrokerGroup int32 = 9064
	DrainBroker       int32 = 9065
	GetDrainStatus    int32 = 9066
)

// ListLiteTopics lists the lite topics of a parent, which RocketMQ cannot.
const ListLiteTopics int32 = 9080

// GetLanes asks a broker for its lanes. RocketMQ lacks it. Package internal/model/lane defines both bodies.
const GetLanes int32 = 9090
