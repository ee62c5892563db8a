// The language-model application, as the runtime calls it.
#ifndef TOOLS_LLM_LLM_H
#define TOOLS_LLM_LLM_H

#include "tools/application.h"

extern const struct application llm_application;

// ---- commands.c ----
enum { LLM_COMMAND_LISTS = 3 };
extern const struct command_rows llm_commands[LLM_COMMAND_LISTS];

#endif
