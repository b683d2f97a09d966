/*
 * hints.h
 *	  Lets the hints of the server name commands of the program.
 */
#ifndef CLI_HINTS_H
#define CLI_HINTS_H

/* Return a malloc'd copy of a hint, with commands in place of the SQL that they run. */
char *hint_translate(const char *hint);
/* Likewise for the values of all keys "hint" in JSON that the server has written. */
char *hints_translate_json(const char *json);

#endif /* CLI_HINTS_H */
