// Refusals: the reasons for taking no work that other code acts on, by number. A reason travels as the words that
// follow a member's name in a sentence. So the table in refusal.c is part of the protocol, and the only place that
// compares such words. Pure; any thread.
#ifndef CLIENT_REFUSAL_H
#define CLIENT_REFUSAL_H

enum task_refusal {
    REFUSAL_OTHER,  // the words are for people alone
    REFUSAL_LENDS_NOTHING,
    REFUSAL_LENDS_TO_OTHERS,
    REFUSAL_OFFER_CHANGED,
    REFUSAL_OFFER_CLOSED,
    REFUSAL_NO_FILES,
    REFUSAL_STARTING,  // it has just begun to lend
    // ---- details may follow their words ----
    REFUSAL_SILENT,
    REFUSAL_CANT_FETCH,
    REFUSAL_TOO_OLD,  // its program took an instruction for mycel (runs/task/task.h) for the name of a program
    REFUSAL_LACKS_PYTHON,
    REFUSAL_BROKEN_PYTHON,
    REFUSAL_TOTAL_TOO_LARGE,
    REFUSAL_NO_VECTOR,
    REFUSAL_CANCELLED_JOB,  // `mycel torchrun` leaves this member out of its restarts
    REFUSAL_OWNERS_TASKS,
    REFUSAL_GPU_WITHDRAWN,  // A job that hasn't started yet goes elsewhere.
    REFUSAL_APPARMOR,
    REFUSALS
};

const char *refusal_words(enum task_refusal refusal);
enum task_refusal refusal_of(const char *why);
// Searches an error's message, which may quote several members. libmycel exports it for its Python package.
int mycel_has_refusal(const char *message, enum task_refusal refusal);

#endif
