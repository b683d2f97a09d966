/*
 * check_end.h
 *	  Checks the group at the end of a run.
 */
#ifndef SIM_CHECK_END_H
#define SIM_CHECK_END_H

#include <stdbool.h>
#include <stddef.h>

/* Return whether there is nothing left to do. If there is, say what. */
bool group_is_quiet(char *why, size_t size);
/*
 * At the end no transaction may be lost, and all tables must be equal and contain the greatest
 * versions.
 */
void check_end(void);

#endif /* SIM_CHECK_END_H */
