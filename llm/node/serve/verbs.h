// Verbs about served models (docs/reference/json.md). Loop's thread.
#ifndef LLM_NODE_SERVE_VERBS_H
#define LLM_NODE_SERVE_VERBS_H

#include <jansson.h>
#include <stdint.h>

struct core_hash;
struct serve_request;
struct serving;
struct session;

void verb_serve(struct serving *all, struct session *s);
void verb_serve_from(struct serving *all, struct session *s, const struct serve_request *wish);
void verb_serve_ls(struct serving *all, struct session *s);
void verb_serve_show(struct serving *all, struct session *s);
void verb_serve_stop(struct serving *all, struct session *s);
void verb_serve_key(struct serving *all, struct session *s);
void verb_serve_keys(struct serving *all, struct session *s);
void verb_serve_revoke(struct serving *all, struct session *s);
void verb_serve_receipt(struct serving *all, struct session *s);
void verb_serve_verify(struct serving *all, struct session *s);

// ---- verbs_generate.c ----
enum { GENERATE_TOKENS_DEFAULT = 200 };  // for requests without max_tokens; the command always sends it
// The last line of `generate` and `chat`, whoever has answered.
struct verb_answer_end {
    const struct core_hash *run, *params;  // NULL: no run's
    uint64_t round, tokens, left_out;
    double seconds;
    const char *end;
    json_t *found, *citations;  // of document_search.h, taken over; NULL: nothing was searched
};
void verb_answer_end(struct session *s, const struct verb_answer_end *e);
void verb_generate(struct serving *all, struct session *s);
void verb_chat(struct serving *all, struct session *s);

#endif
