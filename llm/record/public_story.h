// Reports about a public run whose log a reader has taken, as JSON (docs/reference/json.md, *record*). They number
// rounds from 1. One thread.
#ifndef LLM_RECORD_PUBLIC_STORY_H
#define LLM_RECORD_PUBLIC_STORY_H

#include <jansson.h>

#include "llm/record/public_reader.h"

json_t *public_story(const struct public_reader *r);
void public_story_add_history(const struct public_reader *r, json_t *story);  // `history`, `verdicts`, `exclusions`
// The first `most` guests by credit; NULL: no memory.
json_t *public_story_contributors(const struct public_reader *r, uint32_t most);
// Reports of a wrong unit in the model: one that the stewards have proved, or null; and one that a replay has found.
json_t *public_story_wrong_work(const struct public_reader *r);
json_t *public_story_wrong_replay(const struct public_reader *r, uint64_t round, uint32_t unit);

#endif
