// This peer's accounts of the latest steps that it took part in: its subtotal and the bytes of sums that it has sent,
// for their aggregation trees (node/look/member_account.h). Only a step's leader gets them, since a subtotal over
// offered data is for the analyst alone. They outlast the loan, so that a finished loop has a tree. Loop's thread.
#ifndef NODE_STEPS_STEP_ACCOUNTS_H
#define NODE_STEPS_STEP_ACCOUNTS_H

#include "node/look/member_account.h"
#include "sched/steps/steps.h"

struct stepping;

// A leader asks for its latest step, so the steps cover the time of its question.
enum { ACCOUNTS_CALLERS = 32, ACCOUNTS_STEPS = 32 };

// As steps_options.summed and .sent.
void step_accounts_summed(void *stepping, const struct steps_caller *caller, uint64_t step, uint32_t shards,
                          struct slice value);
void step_accounts_sent(void *stepping, const struct steps_caller *caller, uint64_t step, const struct core_id *to,
                        uint64_t bytes);
void step_accounts_tell(void *stepping, const struct account_question *q, struct member_account *c);
void step_accounts_close(struct stepping *all);

#endif
