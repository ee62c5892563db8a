// Way in which `chat` answers from documents, if its request has `answer_by` (docs/reference/json.md): it hands out
// the passages, has the model write from them or summarise the documents, or computes over a table. The state lies in
// the search's result (document_search.h), and goes with it. Loop's thread.
//
//   answer_way_look -> answer_way_choose -> answer_way_text: mycel answers
//                            ^           -> answer_way_prompt: the model writes the answer,
//                            |                                 or a note on a part of a long text
//                            +-- answer_way_note ------------------+
//
// Notes replace the text once it is read, until they fit into one part. Each part is chosen anew, so that none reaches
// a model that has been spread meanwhile.
#ifndef LLM_NODE_SERVE_SEARCH_ANSWER_WAY_H
#define LLM_NODE_SERVE_SEARCH_ANSWER_WAY_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct text_set;

enum answer_way {
    ANSWER_WAY_NONE,  // the model answers, or without `answer_by` the passages do
    ANSWER_WAY_PASSAGES,
    ANSWER_WAY_WRITTEN,
    ANSWER_WAY_SUMMARY,
    ANSWER_WAY_COMPUTED,
    ANSWER_WAY_DECLINED,
};

// False: `answer_by` has an unknown value.
bool answer_way_is_valid(const json_t *request);
// Adds to `found` what the documents say as a whole, if the question asks for that. False: no memory.
bool answer_way_look(json_t *found, const json_t *request, const char *question, const struct text_set *set);
// Would the model read documents? `found` may be NULL.
bool answer_way_needs_model(const json_t *found, const json_t *request);
// Decides, and notes that in `found`, which may be NULL. `may_read`: the model is this peer's, and no other
// machine's.
enum answer_way answer_way_choose(json_t *found, const json_t *request, bool may_read);
// What was computed, or why nothing was: text to be freed.
char *answer_way_text(const json_t *found);

struct answer_way_prompt {
    char *text;            // the user's message, to be freed; NULL: no memory
    uint32_t part, parts;  // from 1; 0: the model writes the answer
    uint32_t note_tokens;  // of a part
};
// For WRITTEN and SUMMARY. `context`: tokens that the model reads; 0: as many as usual.
struct answer_way_prompt answer_way_prompt(json_t *found, const char *question, uint32_t context);
// Adds a piece of the model's note on that part.
void answer_way_note(json_t *found, const char *piece);

#endif
