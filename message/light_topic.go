package message

// TopicLightDeletions holds the deletions of light queues. A body lists their names, joined by commas.
const TopicLightDeletions = "rmq_sys_wheelmq_light_deletions"
