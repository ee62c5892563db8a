// Capability level of a member's program, a number that only grows. Each member puts it into its record's `session`,
// which programs without levels draw at random and only compare: to them a member with a level looks like any other.
//
//   session   u32 random | u8 level | u24 the first bytes of hash("mycel level", id, random, level), high to low
//
// Levels give a meaning to some bits of `random`. They may change with any newer record. Bits, the lowest first:
//   1   from 0.3 on: set if no peer outside the member's own network can reach it
//   1   from 0.3 on: set if the member only forwards for others
//   4   from 0.3 on: speed of its line, as 1 + the power of two of its class (runs/members.h); 0: unknown
//   1   from 1.0 on: set once the member's owner stops it, or its machine sleeps
//   1   from 1.1 on: set if the member is ephemeral (gossip/members.h). Version 0.1 refuses records with unknown flags
//   1   from 1.7 on: set while the member is dormant: it lends nothing and idles, so it needs no share of its host
//   1   from 1.7 on: set if the member is a personal peer, which its cluster doesn't miss
//
// A random session looks like a level once in 2^24 starts. A member is never sent a feature above its level, and each
// release adds one level. The numbers between those of the releases live on only in descriptions of jobs, which keep
// them (runs/train/run_spec.h); docs/specs/wire-format.md lists them all.
//   0   version 0.1: topics of broadcasts below TOPIC_LEVEL_1, the messages of core/message.def, wire version 2
//   5   version 0.2: unknown topics are forwarded, unknown messages dropped without harm; descriptions with fields
//       (runs/description.h) and statements; inventories; tasks, the council, layers of served models
//  19   version 0.3: the gates below; runs of more kinds of models
//  24   version 1.0: the gates below; lessons with retention (llm/model/retention.h)
//  25   version 1.1: members of a group have mask keys (runs/group/mask_keys.c), and report late programs; members
//       say which jobs they have forgotten (runs/peer_forget.c); groups hidden from older members
//       (node/group/naming.c); members find their sites (gossip/site.h), and pass on others' parts of a gather
//       (runs/group/gather.c); reduced tasks (runs/task/reduction.h) and kernels (runs/task/pace.c); groups sum floats
//       exactly (GROUP_EXACT in runs/group/group_job.h); ephemeral members, and notices that forget members
//       (gossip/forget.h); warm workers (node/task/workers/warm.h)
//       runs with packed rows, epochs, or rounds that follow the line (runs/train/run_spec.h);
//       tasks of `mycel score` (runs/task/builtin.h)
//  26   version 1.2: docs/specs/wire-format.md lists its features
//  27   version 1.3: the same page lists its features
//  28   version 1.4, likewise
//  29   version 1.5, likewise
//  30   version 1.6, likewise
//  31   version 1.7, likewise
//  32   version 1.8, likewise
// Pure; any thread.
#ifndef GOSSIP_LEVEL_H
#define GOSSIP_LEVEL_H

#include <stdbool.h>

#include "core/sign.h"

enum { LEVEL_0_2 = 5, LEVEL_0_3 = 19, LEVEL_1_0 = 24, LEVEL_1_1 = 25, LEVEL_1_2 = 26, LEVEL_1_3 = 27, LEVEL_1_4 = 28 };
enum { LEVEL_1_5 = 29, LEVEL_1_6 = 30, LEVEL_1_7 = 31, LEVEL_1_8 = 32, LEVEL_NOW = LEVEL_1_8 };

// Gates: the first release that knows each feature.
enum {
    LEVEL_TURNS = LEVEL_0_2,       // several runs side by side (runs/peer_queue.c)
    LEVEL_RESTS = LEVEL_0_3,       // resting members, which vote but don't train (runs/run_requests.h)
    LEVEL_HIDDEN = LEVEL_0_3,      // members say that they can't be reached, and get relays (node/net/relays.h)
    LEVEL_PIECES = LEVEL_0_3,      // peers tell each other which chunks they have (mesh/store/fetch_share.c)
    LEVEL_LAYERS = LEVEL_0_3,      // layers of models outside the LLaMA and Qwen families (llm/model/config.h)
    LEVEL_LONG = LEVEL_0_3,        // layers for more than 8192 tokens; encoders (llm/node/inference/encoder_slots.h)
    LEVEL_LINES = LEVEL_0_3,       // members tell their line's speed
    LEVEL_FAILURES = LEVEL_1_0,    // members report that their work keeps failing (runs/train/failure.c)
    LEVEL_TASK_LINKS = LEVEL_1_0,  // links in the results of tasks are files (node/sandbox/links.h)
    LEVEL_HEIRS = LEVEL_1_0,       // shares of the key that makes heirs sponsors (mesh/identity/heirs.h)
    LEVEL_NOTICES = LEVEL_1_0,     // members confirm a leave notice (runs/train/leave_notice.h)
    LEVEL_STOPS = LEVEL_1_0,       // records say that a member is stopped or asleep
    LEVEL_APPS = LEVEL_1_0,        // requests between programs (node/apps/apps.h)
    LEVEL_MINE = LEVEL_1_0,        // machines of one owner (node/own_machines.h), and questions to their models
    LEVEL_COMPARES = LEVEL_1_0,    // members of a group compare checked sums (runs/group/compare.c)
    LEVEL_PARTS = LEVEL_1_0,       // bulk data in parts (node/net/bulk_parts.h)
    LEVEL_QUESTIONS = LEVEL_1_0,   // members say whether a question is open (llm/node/serve/remote/remote_questions.c)
    LEVEL_TASK_NEEDS = 22,         // in descriptions of tasks whose parts need processors, memory or a GPU
};

// Bits of a session's `random`.
enum { LEVEL_BIT_HIDDEN = 1, LEVEL_BIT_HELPER = 2, LEVEL_BIT_STOPPED = 64, LEVEL_BIT_EPHEMERAL = 128 };
enum { LEVEL_BIT_DORMANT = 256, LEVEL_BIT_PERSONAL = 512 };

uint64_t level_session(const struct core_id *id, uint32_t random, uint32_t level);
uint32_t level_of_session(const struct core_id *id, uint64_t session);
// Whether the member announces that it is unreachable from outside its own network.
bool level_hidden(const struct core_id *id, uint64_t session);
bool level_helper(const struct core_id *id, uint64_t session);   // it only forwards for others
bool level_stopped(const struct core_id *id, uint64_t session);  // its owner stopped it, or its machine sleeps
bool level_ephemeral(const struct core_id *id, uint64_t session);
bool level_personal(const struct core_id *id, uint64_t session);
bool level_dormant(const struct core_id *id, uint64_t session);
// The class of its line, a power of two; 0: unknown.
uint32_t level_line(const struct core_id *id, uint64_t session);
// Returns `random` with that class in its bits.
uint32_t level_with_line(uint32_t random, uint32_t class);
// Lowest level of a member that may be sent a broadcast of this topic.
uint32_t level_of_topic(uint64_t topic);
// The version of a member of this level, such as "1.0"; ">1.8" if it is newer than this program. Members don't send
// theirs: releases up to 1.0 all call themselves 0.1.0.
const char *level_version(uint32_t level);
// The first version that has this level.
const char *level_first_version(uint32_t level);

#endif
