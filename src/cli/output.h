/*
 * output.h
 *	  What the program prints. Results go to stdout, and everything else to stderr.
 */
#ifndef CLI_OUTPUT_H
#define CLI_OUTPUT_H

#include "common/logging.h"
#include "libpq-fe.h"

/* The exit status of fail(). */
extern int failure_status;

/* Print an error with a hint, which may be NULL, and exit. */
__attribute__((noreturn)) void fail(const char *hint, const char *format, ...)
	pg_attribute_printf(2, 3);
/* Print the message, detail and hint of an error or notice of the server. */
void message_print(enum pg_log_level level, const PGresult *result);
/* Return a malloc'd copy of a text without characters that a terminal could obey. */
char *text_clean(const char *text);

/* Print rows as a table that fits the terminal, or 80 columns. expanded: one line for each value.
 */
void table_print(const PGresult *rows, bool expanded);
/* Print rows of (title, detail, hint) as paragraphs. A fourth column has commands to paste. */
void findings_print(const PGresult *rows);

/* Show what is being done. fraction is from 0 to 1, or negative if it is not known. */
void progress_show(const char *text, double fraction);
/* Remove that line from the terminal. */
void progress_clear(void);

/* Ask a question, and exit unless the answer is yes. Does nothing with --yes or --dry-run. */
void confirmation_require(const char *question);

#endif /* CLI_OUTPUT_H */
