// Refusals: the reasons for taking no work that other code acts on, by number. A reason travels as the words that
// follow a member's name in a sentence, which is all that members up to 1.2 send and read. So the table in refusal.c
// is part of the protocol, and the only place that compares such words. Pure; any thread.
#ifndef NODE_TASK_REFUSAL_H
#define NODE_TASK_REFUSAL_H

enum task_refusal {
    REFUSAL_OTHER,  // the words are for people alone
    REFUSAL_LENDS_NOTHING,
    REFUSAL_LENDS_TO_OTHERS,
    REFUSAL_OFFER_CHANGED,
    REFUSAL_OFFER_CLOSED,
    REFUSAL_NO_FILES,
    // ---- details may follow their words ----
    REFUSAL_SILENT,
    REFUSAL_CANT_FETCH,
    REFUSAL_TOO_OLD,  // its program took an instruction for mycel (jobs/task/task.h) for the name of a program
    REFUSALS
};

const char *refusal_words(enum task_refusal refusal);
enum task_refusal refusal_of(const char *why);

#endif
