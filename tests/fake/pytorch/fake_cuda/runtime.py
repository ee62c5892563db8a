"""The fake CUDA runtime. Import this before PyTorch, whose calls then bind to it and not to libcudart."""
import ctypes
import os
from ctypes import c_bool, c_char_p, c_int, c_long, c_size_t, c_void_p

library = ctypes.CDLL(os.path.join(os.path.dirname(__file__), "libfakecuda.so"), ctypes.RTLD_GLOBAL)
library.fake_reach.argtypes = [c_int, c_void_p, c_void_p, c_size_t, c_bool, c_char_p]
library.fake_reach.restype = c_void_p
library.fake_keep_busy.argtypes = [c_int, c_void_p, c_long]
library.fake_keep_busy.restype = None
library.fake_race.argtypes = [c_size_t]
library.fake_race.restype = c_char_p
