// Prints the public names of index.ts in a folder. libraries_test.go explains the lines.
const ts = require("../../clients/node/node_modules/typescript");

const index = `${process.argv[2]}/index.ts`;
const program = ts.createProgram([index], { strict: true, lib: ["lib.es2022.d.ts"], types: [] });
const checker = program.getTypeChecker();

/** @param {ts.Declaration} declaration */
function isPublic(declaration) {
  const name = ts.getNameOfDeclaration(declaration);
  return !(
    declaration.getSourceFile().isDeclarationFile ||
    (name && ts.isPrivateIdentifier(name)) ||
    ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier ||
    ts.getJSDocTags(declaration).some((tag) => tag.tagName.text === "internal")
  );
}

/** @param {ts.Type} type */
function membersOf(type) {
  return type.getProperties().filter((m) => m.name !== "prototype" && (m.declarations ?? []).every(isPublic));
}

/**
 * Describes an object that the caller makes, such as options.
 * @param {string} name
 * @param {ts.Type} type
 */
function describeKeys(name, type) {
  if (type.getSymbol()?.declarations?.some(ts.isClassDeclaration)) return; // it has its own lines
  for (const key of membersOf(type.getNonNullableType())) {
    console.log(`${name} takes ${key.name}`);
    if (!(key.flags & ts.SymbolFlags.Optional)) console.log(`${name} requires ${key.name}`);
  }
}

/**
 * Describes the overloads of a function or constructor. Callers cannot see a parameter's name.
 * @param {string} name
 * @param {ts.Type} type
 */
function describeCalls(name, type) {
  const overloads = [...type.getCallSignatures(), ...type.getConstructSignatures()]
    .map((signature) => signature.getDeclaration())
    .filter((declaration) => declaration && isPublic(declaration));
  for (const { parameters } of overloads) {
    console.log(`${name} can be called`);
    parameters.forEach((parameter, i) => {
      const argument = `argument ${i + 1}`;
      console.log(`${name} ${argument}`);
      describeKeys(`${name} ${argument}`, checker.getTypeAtLocation(parameter));
      const required = overloads
        .map((overload) => overload.parameters[i])
        .every((p) => p && !p.dotDotDotToken && !checker.isOptionalParameter(p));
      if (required) console.log(`${name} requires ${argument}`);
    });
  }
}

/**
 * @param {string} prefix
 * @param {ts.Type} type
 */
function describeMembers(prefix, type) {
  for (const member of membersOf(type)) {
    console.log(`${prefix}.${member.name}`);
    describeCalls(`${prefix}.${member.name}`, checker.getTypeOfSymbol(member));
  }
}

const source = program.getSourceFile(index);
const library = source && checker.getSymbolAtLocation(source);
if (!library) throw new Error(`${index} is no module`);
for (const exported of checker.getExportsOfModule(library)) {
  const { name } = exported;
  const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
  if (!symbol.declarations?.some(isPublic)) continue;
  console.log(name);
  if (symbol.flags & ts.SymbolFlags.Value && !exported.declarations?.some(ts.isTypeOnlyExportDeclaration)) {
    console.log(`${name} is a value`);
    describeCalls(name, checker.getTypeOfSymbol(symbol));
    describeMembers(`static ${name}`, checker.getTypeOfSymbol(symbol));
  }
  const type = checker.getDeclaredTypeOfSymbol(symbol);
  if (type.isClass()) {
    describeMembers(name, type);
  } else {
    describeKeys(name, type);
    describeCalls(name, type);
  }
}
