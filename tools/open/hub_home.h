// Hugging Face's folder on this machine, and the access token in it, shared with `hf auth login` and other programs. A
// path may begin with "~/". Any thread.
//
//   HF_TOKEN          the token itself
//   HF_TOKEN_PATH     file with the token; default: `token` in the folder
//   HF_HOME           the folder; else $XDG_CACHE_HOME/huggingface, else ~/.cache/huggingface
#ifndef TOOLS_OPEN_HUB_HOME_H
#define TOOLS_OPEN_HUB_HOME_H

#include <stdbool.h>
#include <stddef.h>

#include "core/error.h"

enum { HUB_TOKEN_SIZE = 512 };

// The path in the environment variable `name`; false if it is empty or too long.
bool hub_home_variable(const char *name, char *out, size_t size);
// The path of `file` in the folder; false if it is too long.
bool hub_home_path(const char *file, char *out, size_t size);
// "" without one.
void hub_home_token(char token[HUB_TOKEN_SIZE]);
// The token's file; false if its path is too long.
bool hub_home_token_path(char *out, size_t size);
// Stores the token there, readable only for this user. USAGE: it can't be a token; EXISTS: HF_TOKEN has another
// one, which counts; IO ..
CORE_MUST_USE enum core_err hub_home_token_write(const char *token);

#endif
