// Wording of a short question, for those that are answered without a search (whole_question.h). Its reader ticks off
// each phrase that it understands, and so knows when a word is left that could change the meaning, such as "not" or
// "above". Pure; any thread.
#ifndef LLM_SEARCH_WORDING_H
#define LLM_SEARCH_WORDING_H

#include <stdbool.h>

#include "core/bytes.h"

enum { WORDING_MAX = 300 };  // bytes

struct wording {
    char text[WORDING_MAX + 1];  // with single spaces, also for '_', and plain quotation marks
    size_t size;
    bool ticked[WORDING_MAX];
};

struct wording_span {
    size_t at, size;  // `size` 0: none
};

// False: the text is too long, or no UTF-8. `lower`: in lower case.
bool wording_read(struct wording *w, struct slice text, bool lower);
// The first place where the phrase stands as whole words that aren't ticked off.
struct wording_span wording_find(const struct wording *w, const char *phrase, size_t size);
// The same for the first of several phrases, separated by '|', that it has.
struct wording_span wording_find_any(const struct wording *w, const char *phrases);
// The same for a name in any case, also in the plural, and without a unit in brackets behind it. `exact` (may be NULL):
// it stands there in its own number.
struct wording_span wording_find_name(const struct wording *w, struct slice name, bool *exact);
void wording_tick(struct wording *w, struct wording_span span);
// Ticks off all places of these phrases. False: it has none.
bool wording_tick_all(struct wording *w, const char *phrases);
// Ticks off a file's name, with or without its ending. False: it isn't named.
bool wording_tick_file(struct wording *w, const char *name);
// Ticks off the words of English, German and French that don't narrow a question: "what", "the", "please".
void wording_tick_fillers(struct wording *w);
// The first word from `at` on that isn't ticked off.
struct wording_span wording_rest(const struct wording *w, size_t at);

#endif
