// The permissions of links: the messages that may pass a link in each direction (core/message.def: PUBLIC_MESSAGES),
// and the topics that a public mesh broadcasts. Pure; any thread.
#ifndef MESH_LINK_RULES_H
#define MESH_LINK_RULES_H

#include "core/effect.h"
#include "core/message.h"

enum link_direction { LINK_GUEST_TO_STEWARD, LINK_STEWARD_TO_GUEST, LINK_BETWEEN_STEWARDS, LINK_PRIVATE };

// Bits of the topics that stewards broadcast: membership, the chains, and their health. No single steward commands a
// run, revokes a key, or makes the others store an object.
enum {
    LINK_STEWARD_TOPICS = 1 << TOPIC_MEMBER | 1 << TOPIC_SUSPICION | 1 << TOPIC_NEWCOMERS | 1 << TOPIC_FORGET |
                          1 << TOPIC_OTHER_RELEASE | 1 << TOPIC_JOB | 1 << TOPIC_ENTER | 1 << TOPIC_STATEMENT |
                          1 << TOPIC_EVIDENCE | 1 << TOPIC_HEALTH
};

bool link_rules_allow(enum link_direction direction, enum message_type type);

#endif
