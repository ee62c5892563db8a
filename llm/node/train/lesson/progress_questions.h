// Questions put to a run's model while it learns (`train --ask`): before the first round, every few rounds, and after
// the last one. They take at most a twentieth of the run's time, like the held-out loss (llm/jobs/train/budget.h). The
// answers are in local_run.asked. Only this peer knows the questions; it stores them in the run's folder, so that it
// continues after a restart.
// Loop's thread.
#ifndef LLM_NODE_TRAIN_LESSON_PROGRESS_QUESTIONS_H
#define LLM_NODE_TRAIN_LESSON_PROGRESS_QUESTIONS_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

struct local_run;
struct session;
struct work_parts;

enum { PROGRESS_QUESTIONS_MAX = 8, ASK_BYTES = 2000 };  // questions of a run, and maximum bytes of each

struct asking;
struct progress_questions {
    struct work_parts *parts;
    struct asking *first;
    bool resumed;  // questions from before the peer's start have been looked for
};

// Are these valid questions? Fails the session otherwise. NULL: there are none.
bool progress_questions_read(struct session *s, const json_t *questions);
// Call it when the run begins. Without memory no questions are asked.
void progress_questions_begin(struct progress_questions *all, struct local_run *run, const json_t *questions);
void progress_questions_second(struct progress_questions *all);
void progress_questions_close(struct progress_questions *all);  // call it after the devices have stopped

#endif
