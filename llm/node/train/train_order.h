// Converts the options of `train` into a run's description. Loop's thread.
#ifndef LLM_NODE_TRAIN_TRAIN_ORDER_H
#define LLM_NODE_TRAIN_TRAIN_ORDER_H

#include "llm/node/train/train_plan.h"

struct devices;
struct peer;
struct session;
struct work_parts;

// Sets everything that depends only on the request; fails the session if it isn't valid. The dataset stays zero, except
// for a run that continues another one.
// `brief`: the text is short, and is learned in fewer, larger rounds unless the request says otherwise.
bool train_order_read(struct work_parts *p, struct session *s, const struct train_request *r, bool brief,
                      struct run_spec *spec);
// The time that a run with that description is expected to take, if the other members are as fast as this peer.
double train_order_expected_s(const struct devices *devices, const struct run_spec *spec);
// Expected time for one step on this peer.
double train_order_step_s(const struct devices *devices, const struct run_spec *spec);
// Reads the request's claims about its data; none given: empty. Fails the session if they aren't valid.
bool train_order_claims(struct session *s, const struct train_request *r, struct run_claims *claims);
// Sets the members that would take part now. TOO_LARGE, with the numbers in `why`: members may lie, so each would have
// to send too much to the others.
CORE_MUST_USE enum core_err train_order_members(const struct work_parts *p, struct run_spec *spec, char *why);
#define TRAIN_ORDER_LESS "take a smaller model, or train an adapter"
// Makes the plan for the members that are here. Fails the session if there is none, and names those to upgrade.
bool train_order_plan(struct session *s, const struct train_request *r, bool has_file, struct run_spec *spec,
                      struct train_plan *plan);

#endif
