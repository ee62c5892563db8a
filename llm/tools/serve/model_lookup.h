// Models that commands name: in files, on this peer, or on other members. One thread.
#ifndef LLM_TOOLS_SERVE_MODEL_LOOKUP_H
#define LLM_TOOLS_SERVE_MODEL_LOOKUP_H

#include "tools/store/store_lookup.h"

// Fetches a model with this name from other members (or MEMBER/NAME) by its hash, if this peer has none with the name.
// `*name`: its name on this peer. Also 0 if there is none: the caller then reports it. `named`: gives a name to a model
// that this peer has only for a run.
int store_lookup_model(struct call *call, const char *text, bool named, const char **name);

// ---- models.c ----
// Opens a GGUF file, or converts a Hugging Face folder to one, with the caller's permissions.
int model_read(struct call *call, const char *path, int *file);
// Replaces `*file` by a copy with another chat template, or another weight type; NULL: unchanged.
int model_change(struct call *call, const char *template, const char *weights, int *file);
// Imports an open GGUF file as a model of this peer, and prints a line.
// `hub`: its name on Hugging Face, or NULL.
int model_bring(struct call *call, const char *name, const char *hub, int file);

#endif
