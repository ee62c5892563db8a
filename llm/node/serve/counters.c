#include "llm/node/serve/counters.h"

void counters_metrics(struct metrics *m, const struct counters *models, uint32_t count,
                      const uint64_t responses[COUNTERS_CODES])
{
    static const char *const names[][3] = {
        {"mycel_serve_writing", "gauge", "Answers that are being written."},
        {"mycel_serve_waiting", "gauge", "Questions that wait for their turn."},
        {"mycel_serve_resting", "gauge", "Answers that rest until their clients have read what there is."},
        {"mycel_serve_questions_total", "counter", "Questions asked."},
        {"mycel_serve_prompt_tokens_total", "counter", "Tokens of questions that ended."},
        {"mycel_serve_kept_tokens_total", "counter", "Of these, read for an earlier question."},
        {"mycel_serve_tokens_total", "counter", "Tokens written."},
    };
    static const char *const codes[COUNTERS_CODES] = {"2xx", "3xx", "4xx", "5xx"};
    for (size_t k = 0; k < sizeof names / sizeof *names; k++) {
        metrics_family(m, names[k][0], names[k][1], names[k][2]);
        for (uint32_t i = 0; i < count; i++) {
            const struct runner_counts *c = &models[i].counts;
            const uint64_t values[] = {c->writing,       c->waiting,     c->resting, c->questions,
                                       c->prompt_tokens, c->kept_tokens, c->tokens};
            metrics_with(m, names[k][0], values[k], {"model", models[i].model});
        }
    }
    metrics_family(m, "mycel_serve_responses_total", "counter", "HTTP answers by the first digit of their status.");
    for (int i = 0; i < COUNTERS_CODES; i++)
        metrics_with(m, "mycel_serve_responses_total", responses[i], {"code", codes[i]});
}
