// Download of the usual models of a search in documents, for served models that answer from texts. `mycel serve --with`
// begins it; where that failed, such as without a network, the peer tries again later. Loop's thread.
#ifndef LLM_NODE_SERVE_SEARCH_SEARCH_MODELS_H
#define LLM_NODE_SERVE_SEARCH_SEARCH_MODELS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct serving;

struct search_models {
    bool wanted;       // the owner allows downloads from Hugging Face
    uint32_t missing;  // usual models that served texts have lacked: a bit for each
    pid_t pid;         // the downloading process; 0: none
    int lock;          // the home's folder, locked meanwhile
    uint64_t next_ms, pause_ms;
};

void search_models_second(struct serving *all);          // call it once a second
void search_models_stop(const struct search_models *m);  // when the peer ends

#endif
