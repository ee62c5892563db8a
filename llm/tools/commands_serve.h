// Flags of commands about served models, for the table in commands.c.
#ifndef LLM_TOOLS_COMMANDS_SERVE_H
#define LLM_TOOLS_COMMANDS_SERVE_H

#include "llm/tools/commands_train.h"
#include "tools/cli/args.h"

static const struct flag serve_flags[] = {
    {"from", 0, FLAG_TEXT, "URL", "lend the models of this server: Ollama, vLLM ..", false},
    {"from-key", 0, FLAG_FILE, "FILE", "that server's API key, in this file's first line", false},
    {"lend-to", 0, FLAG_TEXT, "WHOM", "answer this member, founder, sponsor, too; repeatable", true},
    {"key-for", 0, FLAG_TEXT, "PERSON", "make an API key for a person, and print it once", false},
    {"tokens-a-day", 0, FLAG_COUNT, "N", "limit for that key (none)", false},
    {"ttl", 0, FLAG_DURATION, "TIME", "how long that key is valid, such as 30d (for ever)", false},
    {"listen", 0, FLAG_ADDRESS, "HOST:PORT", "address of the API (127.0.0.1:" DEFAULT_OF(API_PORT) ")", false},
    {"api-key-file", 0, FLAG_FILE, "FILE", "require one of this file's API keys, one per line", false},
    {"allow-origin", 0, FLAG_TEXT, "ORIGIN", "allow web pages from this origin; repeatable", true},
    {"with", 0, FLAG_TEXT, "TEXT", "answer from this text of 'data ls'; repeatable", true},
    {"context", 0, FLAG_COUNT, "N", "context length (as much as memory allows)", false},
    {"cache", 0, FLAG_TEXT, "f32|f16|q8", "number format of the KV cache (f32)", false},
    {"keep-read", 0, FLAG_SIZE, "SIZE", "prompt cache on disk; survives restarts (none)", false},
    WRONG_WORK_FLAG,
    {"ollama", 0, FLAG_SWITCH, NULL, "listen on Ollama's port 11434, too, if it is free", false},
    {"ahead", 0, FLAG_TEXT, "SMALL", "draft model for speculative decoding", false},
    {"spread", 0, FLAG_COUNT, "N", "split the layers among at least N peers", false},
    {"only", 0, FLAG_TEXT, "PEER", "member that may hold layers (yours); repeatable", true},
    {"detach", 0, FLAG_SWITCH, NULL, "return before the model is ready", false},
};

static const struct flag serve_verify_flags[] = {
    {"request", 0, FLAG_FILE, "FILE", "the request, as JSON", false},
};

#endif
