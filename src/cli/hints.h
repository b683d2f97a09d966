/*
 * hints.h
 *	  Hints that name commands of the program, in place of the server's hints for users of SQL.
 */
#ifndef CLI_HINTS_H
#define CLI_HINTS_H

/* Return a malloc'd copy of the hint of an error, with commands in place of SQL functions. */
char *hint_translate(const char *hint);
/* Return a malloc'd copy of JSON in which the rows of health() have the hints of the program. */
char *hints_translate_json(const char *json);

#endif /* CLI_HINTS_H */
