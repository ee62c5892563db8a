// Both ends of an exchange that isn't between a program here and a runner here. A requester is where a request comes
// from, and its reply goes to: an HTTP client (http_client.c), or another member. An answerer is where a model's
// answers come from, if no runner of this peer has it: another member, or another program's server.
//
//   the request is complete --> exchange_answer --> requester.respond: the whole reply
//                                               --> requester.stream: exchange_read gives its bytes
//                                               --> requester.suspend .. resume: exchange_answer, or exchange_read
//
//   answerer.ask --> take .. take --> the exchange is `over` --> drop
//                     |  its bytes go to the requester like those of a runner's answer
//                drop at any time: the requester has gone, or the model is no longer there
//
// All functions are called on the API's thread, under its lock. An answerer calls api_told when take has something.
#ifndef LLM_NODE_SERVE_REQUESTER_H
#define LLM_NODE_SERVE_REQUESTER_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "core/bytes.h"

struct exchange;

enum { EXCHANGE_END = -1, EXCHANGE_FAILED = -2 };  // of exchange_read

struct requester {
    bool (*respond)(struct exchange *x, unsigned status, const char *type, struct slice body);  // copies `body`
    bool (*stream)(struct exchange *x, const char *type);
    void (*suspend)(struct exchange *x);
    void (*resume)(struct exchange *x);
    uint64_t (*unread)(const struct exchange *x);  // bytes on their way to it that it hasn't read
    bool (*is_guest)(const struct exchange *x);    // doesn't the request come from this machine's user?
    bool forwards;                                 // its requests may go on to other machines
    bool asks_others;                              // it does so itself if the model is no longer served here
};

struct answerer {
    // Gets requests as they came, in x->body, on all paths of the model. Otherwise they are parsed, in x->request, and
    // only questions and texts to embed or rank come.
    bool forwards;
    // Sends the request. False: x->why has the error.
    bool (*ask)(struct exchange *x);
    // Adds new bytes of the reply to x->out. Sets x->over at the end, and for an error x->why, or x->status with the
    // error's text in x->out; a forwarder also sets x->request.stream, before the first bytes.
    void (*take)(struct exchange *x);
    // The requester has taken all bytes; of x->passed, x->from->unread are on their way. NULL: no flow control.
    void (*keep_pace)(struct exchange *x);
    // Nothing more is needed: frees x->answer.
    void (*drop)(struct exchange *x);
};

#endif
