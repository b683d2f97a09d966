/*
 * at_once.h
 *	  Does the same work for several members at once, each in a thread.
 */
#ifndef CLI_AT_ONCE_H
#define CLI_AT_ONCE_H

/*
 * Call work(i, arg) for each i below n, and wait for all. The work may only read, because Ctrl-C
 * does not wait for it. It must not print, except by fail() or a failed query. The program then
 * ends when the other threads have finished.
 */
void at_once(int n, void (*work)(int i, void *arg), void *arg);
/* Return whether this is a thread of at_once(). */
bool is_at_once(void);
/* Call this before printing a fatal error. Only the first thread of at_once() that fails returns.
 */
void failure_begin(void);
/* End the program after that error. */
__attribute__((noreturn)) void failure_end(int status);

#endif /* CLI_AT_ONCE_H */
