/*
 * hints.h
 *	  Hints that name commands of the program, in place of the server's hints for users of SQL.
 */
#ifndef CLI_HINTS_H
#define CLI_HINTS_H

#include "libpq-fe.h"

/* Return a malloc'd copy of the hint of an error, with commands in place of SQL functions. */
char *hint_translate(const char *hint);

/*
 * The server reads and writes the JSON of findings. $1 is an object whose key "findings" has rows
 * of health(). Pass the result of the first query to hints_translate(), which returns a malloc'd
 * array of the program's hints. With that as $2, the second query returns the object with these
 * hints.
 */
extern const char hints_read_sql[];
extern const char hints_write_sql[];
char *hints_translate(const PGresult *findings);

#endif /* CLI_HINTS_H */
