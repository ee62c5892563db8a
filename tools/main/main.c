// The program: the runtime with the language-model application.
#include "tools/lab/verbs.h"
#include "tools/cli/call.h"
#include "llm/tools/llm.h"

int main(int argc, char **argv)
{
    application_set(&llm_application);
    return tools_main(argc, argv, lab_run_verb);
}
