package remoting

// DeleteTopicListBody is the body of DELETE_TOPIC_IN_BROKER_LIST (5002).
type DeleteTopicListBody struct {
	TopicList []string `json:"topicList"`
}

// DeleteSubscriptionGroupListBody is the body of DELETE_SUBSCRIPTION_GROUP_LIST (5003).
type DeleteSubscriptionGroupListBody struct {
	GroupNameList []string `json:"groupNameList"`
	CleanOffset   bool     `json:"cleanOffset"`
}
