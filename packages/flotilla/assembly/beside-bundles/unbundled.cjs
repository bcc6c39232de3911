// Loads a bundle that the bundlers of users must not follow.
module.exports = async (name) => require(/* webpackIgnore: true */ /* turbopackIgnore: true */ name);
