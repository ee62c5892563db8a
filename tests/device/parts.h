// The tests that main.c runs one after the other, each a cmocka group with its number of failures.
#ifndef TESTS_DEVICE_PARTS_H
#define TESTS_DEVICE_PARTS_H

// Of tests/unit/hip and tests/unit/llm/model, compiled for the device.
int hip_gemm_main(void);
int hip_attention_main(void);
int hip_elements_main(void);
int hip_rows_main(void);
int hip_frozen_main(void);
int hip_int8_main(void);
int model_int8_main(void);
int hip_answer_main(void);
int hip_tokens_main(void);
int model_written_main(void);
int hip_recurrence_main(void);
int hip_fast_main(void);
int model_golden_main(void);
int model_adapter_main(void);
int model_answer_main(void);

int compare_tests(void);  // compare.c
int rates_tests(void);    // rates.c

int fill_main(const char *name);  // fill.c

#endif
