package config

// Auth holds the keys of access control. Package auth/access validates them.
type Auth struct {
	AuthenticationEnabled bool `key:"authenticationEnabled" group:"true" local:"true" default:"false" doc:"requests must be signed by a user"`
	AuthorizationEnabled  bool `key:"authorizationEnabled" group:"true" local:"true" default:"false" doc:"a user may do only what its ACL allows; needs authenticationEnabled"`

	InitAuthenticationUser               string `key:"initAuthenticationUser" local:"true" secret:"true" default:"" doc:"JSON with username and password: a super user, created if missing"`
	InnerClientAuthenticationCredentials string `key:"innerClientAuthenticationCredentials" local:"true" secret:"true" default:"" doc:"JSON with accessKey and secretKey: signs this server's calls; a super user, created if missing"`
	EnableACLRPCHookForClusterMode       bool   `key:"enableAclRpcHookForClusterMode" local:"true" default:"false" doc:"the proxy signs its calls to other brokers even if it does not check its clients' permissions"`

	AuthenticationWhitelist string `key:"authenticationWhitelist" local:"true" default:"" doc:"request codes and gRPC message names that need no signature, separated by commas"`
	AuthorizationWhitelist  string `key:"authorizationWhitelist" local:"true" default:"" doc:"request codes and gRPC message names that need no permission, separated by commas"`
	HTTPOpenPaths           string `key:"httpOpenPaths" local:"true" default:"/health,/ready,/live,/metrics" doc:"which of these four paths need no credentials under access control"`
	GRPCSignatureWindow     int64  `key:"grpcSignatureWindowMillis" local:"true" default:"0" max:"450000" doc:"ms that the date in a gRPC signature may be off, apart from the time zone; 0 accepts every date"`

	ACLEnable                bool   `key:"aclEnable" group:"true" local:"true" default:"false" doc:"check requests against plain_acl.yml and conf/acl (ACL 1.0)"`
	MigrateAuthFromV1Enabled bool   `key:"migrateAuthFromV1Enabled" local:"true" default:"false" doc:"at each start, create the users of those files that are missing"`
	RocketMQHome             string `key:"rocketmqHome" local:"true" default:"" doc:"directory that holds conf/; unset: rocketmq.home.dir, ROCKETMQ_HOME or the working directory"`
	RocketMQHomeDir          string `key:"rocketmq.home.dir" local:"true" default:"" doc:"rocketmqHome as a system property"`
	PlainACLFile             string `key:"rocketmq.acl.plain.file" local:"true" default:"conf/plain_acl.yml" doc:"main file of ACL 1.0, relative to rocketmqHome"`

	AuthenticationMetadataProvider string `key:"authenticationMetadataProvider" local:"true" default:"" doc:"optional, one of RocketMQ's classes; lets mqadmin prepare users before authenticationEnabled is set"`
	AuthorizationMetadataProvider  string `key:"authorizationMetadataProvider" local:"true" default:"" doc:"optional, one of RocketMQ's classes"`
	AuthenticationProvider         string `key:"authenticationProvider" local:"true" default:"" doc:"optional, RocketMQ's default class"`
	AuthorizationProvider          string `key:"authorizationProvider" local:"true" default:"" doc:"optional, RocketMQ's default class"`
	AuthenticationStrategy         string `key:"authenticationStrategy" local:"true" default:"" doc:"optional, one of RocketMQ's classes; every request is checked with either"`
	AuthorizationStrategy          string `key:"authorizationStrategy" local:"true" default:"" doc:"optional, one of RocketMQ's classes; every request is checked with either"`
}

// Protected reports whether clients need credentials.
func (a *Auth) Protected() bool { return a.AuthenticationEnabled || a.ACLEnable }

// Stricter reports whether a asks for a check that other lacks.
func (a *Auth) Stricter(other *Auth) bool {
	return (a.Protected() && !other.Protected()) ||
		((a.AuthorizationEnabled || a.ACLEnable) && !other.AuthorizationEnabled && !other.ACLEnable)
}
