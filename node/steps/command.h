// The kind of step for `task run --data`: it runs a command once over this peer's offer (command_order.h).
#ifndef NODE_STEPS_COMMAND_H
#define NODE_STEPS_COMMAND_H

#include "node/steps/kind.h"

extern const struct step_kind command_step_kind;

#endif
