// Flags and help of `train`. Part of commands.c's table.
#ifndef LLM_TOOLS_COMMANDS_TRAIN_H
#define LLM_TOOLS_COMMANDS_TRAIN_H

#include "tools/cli/args.h"

#define WRONG_WORK_FLAG                                                                           \
    {                                                                                             \
        "allow-wrong-work", 0, FLAG_SWITCH, NULL, "accept a model that audits found wrong", false \
    }

// clang-format off
static const char train_help[] =
    "Prints the plan, then a line per round. After Ctrl-C the run continues (exit status 130). Up to 64 peers train "
    "in a run.\n"
    "The presets small and baby read bytes; 135m, 360m and 1b read tokens. "
    "A new model trains " DEFAULT_OF(ROUNDS) " rounds of " DEFAULT_OF(STEPS) " steps, with Muon at a rate that "
    "falls with its width, or with AdamW at " DEFAULT_OF(RATE) ". "
    "An existing model trains " DEFAULT_OF(TUNING_ROUNDS) " rounds of " DEFAULT_OF(TUNING_STEPS) " steps "
    "at " DEFAULT_OF(RATE) ", with --full at " DEFAULT_OF(FULL_RATE) ". "
    "Without --seed, a short text (docs/data.md) gets the rounds that its length needs, "
    "and an adapter learns it in " DEFAULT_OF(LESSON_STEPS) " steps at " DEFAULT_OF(LESSON_RATE) "; "
    "on a single peer in " DEFAULT_OF(LESSON_STEPS_ALONE) " steps at " DEFAULT_OF(LESSON_RATE_ALONE) ", "
    "with --no-general at " DEFAULT_OF(LESSON_RATE) ".\n"
    "With --epochs, the peers divide the data among themselves, and each row is read once an epoch; an existing model "
    "takes " DEFAULT_OF(LESSON_STEPS) " steps a round, on a single peer " DEFAULT_OF(LESSON_STEPS_ALONE) ".\n"
    "Profiles: repro-int8, the default, multiplies in 8 bits and gives the same bits on every device. So do lesson-q8, "
    "the default of adapters, and the slower repro-fp32. fast-bf16 lets GPUs use bfloat16, and can't be verified.\n"
    "The same --seed and number of peers give the same parameters in every release, bit for bit. So with --seed "
    "the default is repro-fp32, faster peers don't get larger batches of an existing model, and no peer skips "
    "training for an audit, unless you set --audits. A seed also keeps the method of earlier releases, which learns "
    "less; the plan says what is off. With --keep-defaults, only what depends on the peers' speed is off.";
// clang-format on

static const struct flag train_flags[] = {
    {"data", 0, FLAG_FILE, "FILE|NAME", "file, folder, - or name in 'data ls'; repeatable", true},
    {"raw", 0, FLAG_SWITCH, NULL, "use the files' bytes unchanged", false},
    {"no-labels", 0, FLAG_SWITCH, NULL, "read labelled tables as texts, as mycel 1.1 did", false},
    {"speaker", 0, FLAG_TEXT, "NAME", "speaker to learn in conversations (the assistant)", false},
    {"question", 0, FLAG_TEXT, "COLUMN", "column or field of the questions; repeatable", true},
    {"answer", 0, FLAG_TEXT, "COLUMN", "column or field of the answers: name or letter", false},
    {"held-out", 0, FLAG_FILE, "FILE", "text for measuring the loss (last tenth of --data)", false},
    {"test", 0, FLAG_FILE, "FILE", "count right answers to its rows, before and after", false},
    {"model", 0, FLAG_FILE, "NAME|FILE", "a preset, a file, or a name in 'model ls' (small)", false},
    {"lora", 0, FLAG_COUNT, "RANK", "LoRA: rank of an existing model's adapter " USUAL(LORA_RANK), false},
    {"half", 0, FLAG_SWITCH, NULL, "half the traffic, for slightly less progress", false},
    {"no-search", 0, FLAG_SWITCH, NULL, "the result won't answer from the texts themselves", false},
    {"full", 0, FLAG_SWITCH, NULL, "train all parameters of a model, not an adapter", false},
    {"alpha", 0, FLAG_REAL, "A", "LoRA: alpha (twice the rank)", false},
    {"targets", 0, FLAG_TEXT, "LAYERS", "LoRA: all, or some of q,k,v,o,gate,up,down", false},
    {"context", 0, FLAG_COUNT, "TOKENS", "existing model: tokens per sequence " USUAL(TUNING_CONTEXT), false},
    {"batch", 0, FLAG_COUNT, "N", "existing model: sequences per step " USUAL(TUNING_BATCH), false},
    {"rate", 0, FLAG_REAL, "R", "learning rate (by model and text, see above)", false},
    {"name", 0, FLAG_TEXT, "NAME", "name for the run, besides its id", false},
    {"source", 0, FLAG_TEXT, "TEXT", "for the run's record: source of the data", false},
    {"licence", 0, FLAG_TEXT, "TEXT", "for the run's record: licence of the data", false},
    {"brought-by", 0, FLAG_TEXT, "NAME", "for the run's record: who provided the data", false},
    {"from", 0, FLAG_TEXT, "RUN[@ROUND]", "start from another run's parameters", false},
    WRONG_WORK_FLAG,
    {"no-general", 0, FLAG_SWITCH, NULL, "don't protect answers to general questions", false},
    {"ask", 0, FLAG_TEXT, "QUESTION", "show how the model's answer changes; repeatable", true},
    {"rounds", 0, FLAG_COUNT, "N", "rounds to train (by model and text, see above)", false},
    {"epochs", 0, FLAG_COUNT, "N", "read all the data N times instead", false},
    {"for", 0, FLAG_DURATION, "TIME", "train for a time instead: 90s, 20m, 8h", false},
    {"inner-steps", 0, FLAG_COUNT, "N", "steps per peer and round (see above)", false},
    {"seed", 0, FLAG_NUMBER, "N", "seed for initial weights and data order " USUAL(SEED), false},
    {"keep-defaults", 0, FLAG_SWITCH, NULL, "with --seed: learn as without one (see above)", false},
    {"deadline", 0, FLAG_DURATION, "TIME", "first round's wait for a trainer (" DEFAULT_OF(DEADLINE_S) "s or more)",
     false},
    {"audits", 0, FLAG_NUMBER, "PERCENT",
     "rounds in which a peer audits (" DEFAULT_OF(AUDITS_PERCENT) "; with --seed 0)", false},
    {"profile", 0, FLAG_CHOICE, "repro-int8|repro-fp32|fast-bf16|lesson-q8", "the arithmetic of training", false},
    {"weight", 0, FLAG_NUMBER, "N", "share of time, relative to your other runs " USUAL(RUN_WEIGHT), false},
    {"detach", 0, FLAG_SWITCH, NULL, "start in the background and print the id", false},
    {"propose", 0, FLAG_SWITCH, NULL, "start only after a majority vote (mycel council)", false},
    {"optimizer", 0, FLAG_TEXT, "NAME", "of a new model's matrices: muon or adamw", false},
    {"dry-run", 0, FLAG_SWITCH, NULL, "print the plan, and start nothing", false},
    {"honest", 0, FLAG_NUMBER, "N", "public mesh: honest guests that you count on", false},
};

#endif
