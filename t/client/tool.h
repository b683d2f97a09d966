/*
 * tool.h
 *	  What the programs of this folder share. Tests build them by Replp2p->client_program().
 */
#ifndef T_CLIENT_TOOL_H
#define T_CLIENT_TOOL_H

#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

/* Offsets of the keys in node.key, see src/pg/node/identity.c. */
#define KEY_FILE_PUBLIC 44
#define KEY_FILE_SECRET 76

/* End the program after wrong usage, without memory, or when it cannot do what it should. */
_Noreturn static inline void
give_up(const char *why)
{
	fprintf(stderr, "%s: %s\n", program_invocation_short_name, why);
	exit(2);
}

/* Return zeroed memory, which exists until the program ends. */
static inline void *
allocate(size_t size)
{
	void *memory = calloc(1, size + 1);

	if (memory == NULL)
		give_up("out of memory");
	return memory;
}

/* Return the content of a file, and its length. */
static inline uint8_t *
read_file(const char *path, size_t *length)
{
	FILE *file = fopen(path, "rb");
	long size;
	uint8_t *bytes;

	if (file == NULL || fseek(file, 0, SEEK_END) != 0 || (size = ftell(file)) < 0)
		give_up("cannot read a file");
	rewind(file);
	*length = (size_t) size;
	bytes = allocate(*length);
	if (fread(bytes, 1, *length, file) != *length)
		give_up("cannot read a file");
	fclose(file);
	return bytes;
}

#endif /* T_CLIENT_TOOL_H */
