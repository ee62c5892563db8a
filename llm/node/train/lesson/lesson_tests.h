// Test questions of a run, for figures that people understand: how many learned answers the model gives to questions in
// other words, and how many general questions (general_questions.h) it still answers as before. The peer that started
// the run asks the model before the first round, a few times on the way if there are own questions, and after the last
// one, and judges by right_answer.h; HOME/runs/RUN/tests continues it after a restart. The result is local_run.tested.
// Loop's thread.
//
//   begin -> the own questions, asked to the untaught model -> all questions, when the passes so far and the next one
//         take at most a tenth of the run's time -> .. -> all questions, with the parameters that `chat` takes -> over
#ifndef LLM_NODE_TRAIN_LESSON_LESSON_TESTS_H
#define LLM_NODE_TRAIN_LESSON_LESSON_TESTS_H

#include <jansson.h>
#include <stdbool.h>

struct general_language;
struct lesson_parts;
struct local_run;
struct work_parts;

struct lesson_test_run;
struct lesson_tests {
    struct work_parts *parts;
    struct lesson_test_run *first;
    bool resumed;  // those from before the peer's start have been looked for
};

// Are these valid test questions of the user's own ({question, answer}, at most LESSON_TESTS_MAX)? NULL: there are
// none.
bool lesson_tests_valid(const json_t *given);
// The questions for `begin`: {own: [{question, expected}], general: [{question, words}]}. Own ones are those `given`
// and the lesson's. General questions are those that the model answered rightly before (`answers`, of
// general_answers.h); without answers, there are none, and `language` may be NULL. NULL: there are no questions.
json_t *lesson_tests_of(const struct lesson_parts *lesson, const json_t *given, const json_t *answers,
                        const struct general_language *language);
// Call it when the run has begun; it takes over `questions`, which may be NULL. `ends`: the run ends when it doesn't
// help any more, by this peer's command.
void lesson_tests_begin(struct lesson_tests *all, struct local_run *run, json_t *questions, bool ends);
void lesson_tests_second(struct lesson_tests *all);
void lesson_tests_close(struct lesson_tests *all);  // call it after the devices have stopped

#endif
