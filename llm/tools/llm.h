// The language-model application, as the runtime calls it.
#ifndef LLM_TOOLS_LLM_H
#define LLM_TOOLS_LLM_H

#include "tools/application.h"

extern const struct application llm_application;

// ---- commands.c ----
enum { LLM_COMMAND_LISTS = 4 };
extern const struct command_rows llm_commands[LLM_COMMAND_LISTS];

#endif
