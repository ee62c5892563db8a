// Metadata of a model card (README.md, between two lines of dashes). Pure; any thread.
#ifndef LLM_MODEL_FILES_CARD_H
#define LLM_MODEL_FILES_CARD_H

#include "core/bytes.h"

enum { CARD_LICENCE_SIZE = 48 };

// The licence by its short name, "apache-2.0"; "" if the card names none, or one with unusual characters.
void card_licence(struct slice card, char out[CARD_LICENCE_SIZE]);

#endif
