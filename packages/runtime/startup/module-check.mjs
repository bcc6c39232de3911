// The check of Node.js for an ES module. It has to be an import, since all imports run before the importer's own code.
import check from './node-check.cjs';

check.checkNode();
