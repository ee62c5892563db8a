// A public run as text, for `runs show`. One thread.
#ifndef LLM_TOOLS_TRAIN_PUBLIC_RUN_TEXT_H
#define LLM_TOOLS_TRAIN_PUBLIC_RUN_TEXT_H

#include "tools/cli/output.h"

void public_run_print(const json_t *run, const struct output *out);
void public_round_print(const json_t *round, const struct output *out);

#endif
