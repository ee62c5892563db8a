// Headers of a hub's response: the reason of an error, the next page of a long list, and the time to retry. The input
// is untrusted. Pure.
#ifndef LLM_TOOLS_HUB_REPLY_H
#define LLM_TOOLS_HUB_REPLY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/error.h"

enum { REPLY_CODE_SIZE = 64, REPLY_NEXT_SIZE = 2048, REPLY_WHY_SIZE = 300 };

struct reply {
    char code[REPLY_CODE_SIZE];  // X-Error-Code; X-Error-Message:
    char message[REPLY_CODE_SIZE];
    char next[REPLY_NEXT_SIZE];  // path of the list's next page at the same hub; "": there is none
    bool cut;                    // there is a next page, but its path is invalid
    bool waits;                  // the response has a time to retry
    uint32_t wait_s;             // seconds until the retry
};

// Reads one header line. A status line starts a new response, after a redirect.
void reply_header(struct reply *r, const char *line, size_t size);

// The error for an unsuccessful status; `token`: the request had one. NOT_FOUND, REFUSED: the terms of the model
// weren't accepted; REVOKED: the hub doesn't know the token; UNREACHABLE.
enum core_err reply_error(const struct reply *r, long status, bool token, char why[REPLY_WHY_SIZE]);

// Whether the error is temporary, so that a retry may succeed.
bool reply_passes(long status);

#endif
