// The allocator reads its options before `main`, so linking this module is all that a program does with it.
